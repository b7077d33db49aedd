using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Parameters;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>Names the changes of a <c>postgresql</c> section that have no effect on this member.</summary>
/// <remarks>The messages have no values, which may be secret. The methods read <c>postgresql.auto.conf</c>.</remarks>
public static class IneffectiveSettings
{
    private const string Parameters = "parameters";

    private static readonly string[] RoleSuffixes = ["_primary", "_replica", "_standby_leader"];

    /// <summary>Checks changes of the dynamic configuration.</summary>
    /// <param name="changes">The changed keys of its <c>postgresql</c> section.</param>
    public static IEnumerable<string> FindInDynamic(PostgresOptions options, JsonObject changes)
    {
        var altered = ReadAltered(options);
        var local = EffectivePostgresql.Merge(dynamic: null, options.Section);
        foreach (var (section, name, value) in ListParameters(changes))
        {
            if (IsAltered(altered, name, value))
            {
                yield return DescribeAltered(section, name);
            }

            // The parameters of a role take precedence over the general ones, wherever those are set.
            var sections = section == Parameters ? RoleSuffixes.Select(role => Parameters + role).Append(section) : [];
            foreach (var other in sections.Where(other => Differs(FindParameter(local[other], name), value)))
            {
                if (!ControlledParameters.IsControlled(name))
                {
                    yield return DescribeHidden($"{section}.{name}", $"{other}.{name}");
                }
            }
        }

        // Any other local key replaces the dynamic one as a whole.
        foreach (var (key, value) in changes.Where(change => change.Key != Parameters && change.Value is not null))
        {
            if (Differs(local[key], value))
            {
                yield return DescribeHidden(key, key);
            }
        }
    }

    /// <summary>Checks the changes between two versions of the member's own file.</summary>
    public static IEnumerable<string> FindInLocal(PostgresOptions previous, PostgresOptions reloaded)
    {
        var altered = ReadAltered(reloaded);
        foreach (var (section, name, value) in ListParameters(reloaded.Section))
        {
            if (TextualForm.AreEqual(FindParameter(previous.Section[section], name), value))
            {
                continue;
            }

            if (EffectivePostgresql.GetReplacementSetting(name) is { } setting)
            {
                yield return Describe($"{section}.{name}", $"it is derived from {setting}");
            }
            else if (ControlledParameters.IsControlled(name))
            {
                yield return Describe(
                    $"{section}.{name}",
                    "it counts only in the dynamic configuration. Set it with haagentctl edit-config -p"
                );
            }
            else if (IsAltered(altered, name, value))
            {
                yield return DescribeAltered(section, name);
            }
        }
    }

    private static IEnumerable<(string Section, string Name, JsonNode Value)> ListParameters(JsonObject postgresql) =>
        from section in RoleSuffixes.Select(role => Parameters + role).Prepend(Parameters)
        from parameter in postgresql[section] as JsonObject ?? []
        where parameter.Value is not null
        select (section, parameter.Key, parameter.Value);

    private static JsonNode? FindParameter(JsonNode? section, string name) =>
        (section as JsonObject)?.LastOrDefault(pair => pair.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;

    private static bool Differs(JsonNode? local, JsonNode? value) =>
        local is not null && !TextualForm.AreEqual(local, value);

    private static List<ConfSetting> ReadAltered(PostgresOptions options) =>
        OptionalRead.Run(() => ConfReader.Read(PostgresConfFile.GetAutoConfPath(options.DataDirectory))) ?? [];

    /// <summary>The command line takes precedence over <c>ALTER SYSTEM</c>.</summary>
    private static bool IsAltered(List<ConfSetting> altered, string name, JsonNode value) =>
        !ControlledParameters.IsOnCommandLine(name)
        && altered.FindEffective(name.ToLowerInvariant()) is { } setting
        && setting.Value != ValueParsers.GetText(value);

    private static string DescribeAltered(string section, string name) =>
        Describe($"{section}.{name}", "ALTER SYSTEM has set it on this member. Run ALTER SYSTEM RESET there");

    private static string DescribeHidden(string path, string localPath) =>
        Describe(path, $"the member's own configuration sets postgresql.{localPath}. Remove it there, and reload");

    private static string Describe(string path, string cause) =>
        PrintableText.Escape($"postgresql.{path} has no effect, because {cause}.");
}
