using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Rules;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Etcd;
using HaAgent.Guarding;
using HaAgent.Postgres;
using HaAgent.Runtime;

namespace HaAgent.Setup;

/// <param name="Problems">What a start would refuse.</param>
/// <param name="Warnings">What it would do differently from the file, with a message. Each begins with <c>warning:</c>.</param>
internal sealed record RehearsalResult(ImmutableArray<string> Problems, ImmutableArray<string> Warnings);

/// <summary>
/// Everything that would stop a start with this configuration although each value has a valid form: the second half of <c>--validate-config</c>.
/// It uses the same code as a start, so the two always agree.
/// </summary>
internal static class StartRehearsal
{
    /// <param name="known">Lines that are there already: a setting is not reported twice.</param>
    /// <param name="ignoreListenPort">The option <c>-i</c>.</param>
    public static async Task<RehearsalResult> RunAsync(
        LocalConfiguration local,
        ImmutableArray<string> known,
        bool ignoreListenPort,
        CancellationToken stop
    )
    {
        var mistakes = new List<ConfigurationException>();
        ImmutableArray<string> warnings = [];
        if (DcsSections.Find(local.Root) is var (name, _))
        {
            ReadAll(
                local.Root,
                root =>
                    EtcdOptions.Read(
                        root[name] as JsonObject ?? [],
                        local.Scope,
                        local.Namespace,
                        local.Name.Value,
                        name
                    ),
                mistakes
            );
        }

        ReadAll(local.Root, AgentOptions.ReadGuard, mistakes);
        if (HaSettingsReader.Read(dynamic: null, local.ToLocalSettings()) is HaSettingsReading.Rejected rejected)
        {
            mistakes.Add(new(rejected.Problem));
        }

        var postgres = ReadAll(local.Root, root => PostgresOptions.Read(root, local.Scope, local.Name.Value), mistakes);
        if (postgres is not null)
        {
            var bootstrap = BootstrapOptions.Read(local.Root);
            var dynamic = bootstrap.Dcs;
            mistakes.AddRange(await ServerRehearsal.CheckAsync(postgres, dynamic, BoottimeTimeProvider.Instance, stop));
            warnings =
            [
                .. ServerRehearsal.Warnings(postgres, dynamic).Distinct().Select(warning => "warning: " + warning),
            ];
            warnings = warnings.AddRange(bootstrap.Warnings.Select(warning => "warning: " + warning));
        }

        if (
            WatchdogOptions.Read(local.Root) is { Mode: WatchdogMode.Required, Device: var device }
            && WatchdogDevice.WhyClosed(device) is { } why
        )
        {
            warnings = warnings.Add(
                $"warning: watchdog.mode = 'required': this user cannot use the device, so the node would not lead ({why})."
            );
        }

        ImmutableArray<string> problems =
        [
            .. mistakes
                .Where(mistake => !ConfigurationValidator.IsReported(known, mistake))
                .Where(mistake => !ignoreListenPort || mistake.Setting != "postgresql.listen")
                .Select(mistake => mistake.Message)
                .Distinct(),
        ];
        return new(problems, warnings);
    }

    /// <summary>Reads as a start would. A reader ends at its first mistake: that setting is taken out, and the rest read again.</summary>
    /// <returns>What it comes to without the mistaken settings; nothing when it cannot be read without one of them.</returns>
    private static T? ReadAll<T>(JsonObject root, Func<JsonObject, T> read, List<ConfigurationException> mistakes)
    {
        var rest = root.DeepClone().AsObject();
        var takenOut = new List<string>();
        while (true)
        {
            try
            {
                return read(rest);
            }
            catch (ConfigurationException mistake)
            {
                // It is missing because it was taken out here, so that is no mistake of the operator.
                if (
                    mistake.Setting is { } missing
                    && takenOut.Exists(setting =>
                        setting == missing || setting.StartsWith(missing + ".", StringComparison.Ordinal)
                    )
                )
                {
                    return default;
                }

                mistakes.Add(mistake);
                if (mistake.Setting is null || !Remove(rest, mistake.Setting))
                {
                    return default;
                }

                takenOut.Add(mistake.Setting);
            }
        }
    }

    private static bool Remove(JsonObject root, string path)
    {
        var keys = path.Split('.');
        JsonNode? section = root;
        foreach (var key in keys[..^1])
        {
            section = (section as JsonObject)?[key];
        }

        return (section as JsonObject)?.Remove(keys[^1]) == true;
    }
}
