using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Configuration.Yaml;
using HaAgent.Ctl.Errors;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Editing;

/// <summary>Applies the <c>-s a.b.c=VALUE</c> and <c>-p name=VALUE</c> options of <c>edit-config</c>.</summary>
internal static partial class SettingAssignment
{
    private static readonly string[] ParametersPath = ["postgresql", "parameters"];

    /// <summary>Applies one assignment to the configuration.</summary>
    /// <exception cref="CtlException">The assignment has no <c>=</c>, or its value is malformed.</exception>
    public static void Apply(JsonObject config, string assignment)
    {
        var (name, text) = Split(assignment);
        var path = JoinParameterName(name.Split('.'));
        Set(config, path, ParseValue(path, text));
    }

    /// <inheritdoc cref="Apply"/>
    public static void ApplyParameter(JsonObject config, string assignment)
    {
        var (name, text) = Split(assignment);
        string[] path = [.. ParametersPath, name];
        Set(config, path, ParseValue(path, text));
    }

    private static (string Name, string Text) Split(string assignment) =>
        assignment.Split('=', 2) is [var name, var text]
            ? (name.Trim(), text)
            : throw new CtlException($"Invalid parameter setting {assignment}");

    /// <summary>
    /// Reads the value as YAML, unless it is plain text that YAML would reject or cut short, such as a cron schedule or
    /// a <c>log_line_prefix</c>.
    /// </summary>
    private static JsonNode? ParseValue(string[] path, string text)
    {
        var name = string.Join('.', path);
        var setting = ClusterSchema.Dynamic.Find(path)?.Setting;
        var takesText = setting?.Type.Kind == SettingKind.Text || setting?.Has(SettingTraits.ServerParameter) == true;
        var isYaml = setting?.Type.Kind == SettingKind.Mapping || YamlSyntax().IsMatch(text);
        YamlDocument document;
        try
        {
            document = Yaml11.Read(text, name);
        }
        catch (ConfigurationException) when (!isYaml || (takesText && LeadingGroup().IsMatch(text)))
        {
            return text;
        }
        catch (ConfigurationException malformed)
        {
            throw new CtlException(
                $"Invalid parameter setting {malformed.Message} If the value is text, put it in single quotes that the shell keeps: \"{name}='text'\""
            );
        }

        ConfigurationException.ThrowIfAny(document.Mistakes);
        var isMisread = document.Root is JsonObject or JsonArray ? takesText : DroppedText().IsMatch(text);
        return isMisread && !isYaml ? text : document.Root;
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

    /// <summary>Matches a value that is meant as YAML: quoted, bracketed, tagged, or of several lines.</summary>
    [GeneratedRegex("""\A\s*(['"\[{]|!!)|\n""")]
    private static partial Regex YamlSyntax();

    /// <summary>Matches what YAML would drop as an anchor, a tag, a directive, a marker or a comment.</summary>
    [GeneratedRegex(@"\A\s*([&!|>#%]|---)|\s#")]
    private static partial Regex DroppedText();

    /// <summary>Matches text that continues after a closed quote or bracket, as in <c>"$user", public</c>.</summary>
    [GeneratedRegex("""\A\s*("[^"]*"|\[[^\]]*\]).*\z""")]
    private static partial Regex LeadingGroup();
}
