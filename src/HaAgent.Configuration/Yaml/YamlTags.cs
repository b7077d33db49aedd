using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace HaAgent.Configuration.Yaml;

/// <summary>Interprets explicit YAML tags. Only the tags of the safe schema are accepted.</summary>
internal static class YamlTags
{
    private const string Prefix = "tag:yaml.org,2002:";

    /// <summary>Returns the type of a quoted or tagged scalar.</summary>
    public static YamlScalarKind GetKind(Scalar scalar)
    {
        if (scalar.Tag.IsEmpty || scalar.Tag.IsNonSpecific)
        {
            // The non-specific tag "!" resolves the scalar as if it were plain, even if it is quoted.
            return scalar.Tag.IsEmpty ? YamlScalarKind.Text : YamlScalars.GetKind(scalar.Value);
        }

        return GetTagName(scalar) switch
        {
            Prefix + "str" or Prefix + "binary" => YamlScalarKind.Text,
            Prefix + "null" => YamlScalarKind.Null,
            Prefix + "bool" => YamlScalarKind.Bool,
            Prefix + "int" => YamlScalarKind.Integer,
            Prefix + "float" => YamlScalarKind.Real,
            Prefix + "timestamp" => YamlScalarKind.Timestamp,
            Prefix + "merge" => YamlScalarKind.Merge,
            _ => throw CreateUnknownTagError(scalar),
        };
    }

    public static void RequireKnown(NodeEvent collection, params ReadOnlySpan<string> known)
    {
        if (!collection.Tag.IsEmpty && !collection.Tag.IsNonSpecific && !known.Contains(GetTagName(collection)))
        {
            throw CreateUnknownTagError(collection);
        }
    }

    private static string GetTagName(NodeEvent node) =>
        node.Tag.Value.StartsWith("!!", StringComparison.Ordinal) ? Prefix + node.Tag.Value[2..] : node.Tag.Value;

    /// <summary>
    /// Creates the error for an unknown tag. The tag is not printed, because it is often an unquoted password that
    /// begins with <c>!</c>.
    /// </summary>
    private static SemanticErrorException CreateUnknownTagError(NodeEvent node) =>
        new(node.Start, node.End, "unknown tag. Put a value that begins with ! in quotes.");
}
