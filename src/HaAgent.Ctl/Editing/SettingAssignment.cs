using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Ctl.Errors;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Editing;

/// <summary>Applies the <c>-s a.b.c=VALUE</c> and <c>-p name=VALUE</c> options of <c>edit-config</c>.</summary>
internal static class SettingAssignment
{
    private static readonly string[] ParametersPath = ["postgresql", "parameters"];

    /// <summary>Applies one assignment to the configuration.</summary>
    /// <exception cref="CtlException">The assignment has no <c>=</c>, or the value is not valid YAML.</exception>
    public static void Apply(JsonObject config, string assignment)
    {
        var (path, value) = Split(assignment);
        Set(config, JoinParameterName(path.Split('.')), value);
    }

    /// <inheritdoc cref="Apply"/>
    public static void ApplyParameter(JsonObject config, string assignment)
    {
        var (name, value) = Split(assignment);
        Set(config, [.. ParametersPath, name], value);
    }

    private static (string Path, JsonNode? Value) Split(string assignment)
    {
        var equalsIndex = assignment.IndexOf('=', StringComparison.Ordinal);
        if (equalsIndex < 0)
        {
            throw new CtlException($"Invalid parameter setting {assignment}");
        }

        try
        {
            return (assignment[..equalsIndex].Trim(), Yaml11.Parse(assignment[(equalsIndex + 1)..], assignment));
        }
        catch (ConfigurationException malformed)
        {
            throw new CtlException($"Invalid parameter setting {assignment}: {malformed.Message}");
        }
    }

    /// <summary>
    /// Joins the path segments after <c>postgresql.parameters</c> into one key, because parameter names may contain
    /// dots.
    /// </summary>
    private static string[] JoinParameterName(string[] path) =>
        path.Length > ParametersPath.Length && path.Take(ParametersPath.Length).SequenceEqual(ParametersPath)
            ? [.. ParametersPath, string.Join('.', path[ParametersPath.Length..])]
            : path;

    /// <summary>
    /// Sets a value, or deletes the key if the value is null. A parent that is not a mapping is replaced by a mapping,
    /// and a parent that becomes empty is deleted.
    /// </summary>
    private static void Set(JsonObject config, ReadOnlySpan<string> path, JsonNode? value)
    {
        var key = path[0];
        if (path.Length == 1)
        {
            if (value is null)
            {
                config.Remove(key);
            }
            else
            {
                config[key] = value;
            }

            return;
        }

        if (config[key] is not JsonObject child)
        {
            config[key] = child = [];
        }

        Set(child, path[1..], value);
        if (child.Count == 0)
        {
            config.Remove(key);
        }
    }
}
