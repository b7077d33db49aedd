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

/// <summary>The findings of <see cref="StartRehearsal"/>.</summary>
/// <param name="Problems">Errors that would prevent a start.</param>
/// <param name="Warnings">Settings that a start would adjust or ignore. Each line begins with <c>warning:</c>.</param>
internal sealed record RehearsalResult(ImmutableArray<string> Problems, ImmutableArray<string> Warnings);

/// <summary>
/// The second stage of <c>--validate-config</c>. Finds errors that would prevent a start even though every value is
/// well formed. It calls the same code as a real start, so the two always agree.
/// </summary>
internal static class StartRehearsal
{
    /// <param name="known">The errors of the first stage, so that no setting is reported twice.</param>
    /// <param name="ignoreListenPort">The <c>-i</c> option.</param>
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
            mistakes.Add(new ConfigurationException(rejected.Problem));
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

    /// <summary>
    /// Calls <paramref name="read"/> repeatedly to collect all errors. A reader throws at its first error, so that
    /// setting is removed before the next attempt.
    /// </summary>
    /// <returns>The result without the invalid settings; the default value if one of them is required.</returns>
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
                // The setting is missing only because it was removed here, so do not report it.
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
