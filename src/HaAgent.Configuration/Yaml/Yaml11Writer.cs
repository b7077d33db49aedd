using System.Globalization;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace HaAgent.Configuration.Yaml;

/// <summary>
/// Writes JSON nodes as YAML 1.1 in the style of PyYAML's <c>safe_dump</c>, so that the output can be compared with
/// Patroni's.
/// </summary>
/// <remarks>
/// YamlDotNet's emitter produces the text; this class determines the key order and the quoting. A string that would be
/// parsed as another type is quoted. Long strings are never folded, because a single line is easier to copy, and
/// because the emitter drops a tab at a fold.
/// </remarks>
public static class Yaml11Writer
{
    /// <summary>Returns the node in block style, with one line per key or item and a trailing newline.</summary>
    /// <param name="sortKeys">Whether to sort keys by code point instead of preserving their order.</param>
    public static string WriteBlock(JsonNode? node, bool sortKeys = true) => Write(node, isFlow: false, sortKeys);

    /// <summary>
    /// Returns the node in flow style, such as <c>{clonefrom: true, nofailover: true}</c>, without a trailing newline.
    /// </summary>
    public static string WriteFlow(JsonNode? node, bool sortKeys = true) =>
        Write(node, isFlow: true, sortKeys).TrimEnd('\n');

    private static string Write(JsonNode? node, bool isFlow, bool sortKeys)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture) { NewLine = "\n" };
        var emitter = new Emitter(
            text,
            new EmitterSettings(bestIndent: 2, bestWidth: int.MaxValue, isCanonical: false, maxSimpleKeyLength: 128)
        );
        emitter.Emit(new StreamStart());
        emitter.Emit(new DocumentStart(version: null, tags: null, isImplicit: true));
        Write(node, emitter, isFlow, sortKeys);
        emitter.Emit(new DocumentEnd(isImplicit: true));
        emitter.Emit(new StreamEnd());

        // The emitter does not escape all characters that can affect a terminal, so escape the rest here. The escape
        // sequences are valid, because ChooseStyle double-quotes every string that has such a character.
        return Escape(text.ToString());
    }

    private static void Write(JsonNode? node, Emitter emitter, bool isFlow, bool sortKeys)
    {
        switch (node)
        {
            case JsonObject map:
                emitter.Emit(
                    new MappingStart(
                        AnchorName.Empty,
                        TagName.Empty,
                        isImplicit: true,
                        isFlow || map.Count == 0 ? MappingStyle.Flow : MappingStyle.Block
                    )
                );
                var pairs = sortKeys ? map.OrderBy(pair => pair.Key, CodePointOrder.Instance) : map.AsEnumerable();
                foreach (var (key, value) in pairs)
                {
                    emitter.Emit(CreateStringScalar(key));
                    Write(value, emitter, isFlow, sortKeys);
                }

                emitter.Emit(new MappingEnd());
                break;
            case JsonArray array:
                emitter.Emit(
                    new SequenceStart(
                        AnchorName.Empty,
                        TagName.Empty,
                        isImplicit: true,
                        isFlow || array.Count == 0 ? SequenceStyle.Flow : SequenceStyle.Block
                    )
                );
                foreach (var item in array)
                {
                    Write(item, emitter, isFlow, sortKeys);
                }

                emitter.Emit(new SequenceEnd());
                break;
            default:
                emitter.Emit(
                    node?.GetValueKind() == JsonValueKind.String
                        ? CreateStringScalar(node.GetValue<string>())
                        : new Scalar(FormatScalar(node))
                );
                break;
        }
    }

    private static string Escape(string text) => PrintableText.Escape(text, keep: "\n\t");

    private static Scalar CreateStringScalar(string text) =>
        new(AnchorName.Empty, TagName.Empty, text, ChooseStyle(text), isPlainImplicit: true, isQuotedImplicit: true);

    /// <summary>Chooses the quoting. The emitter still quotes a plain string if the context requires it.</summary>
    private static ScalarStyle ChooseStyle(string text)
    {
        if (!text.EnumerateRunes().All(Yaml11.IsPrintable) || Escape(text) != text)
        {
            return ScalarStyle.DoubleQuoted;
        }

        var isReadAsWritten =
            YamlScalars.GetKind(text) == YamlScalarKind.Text && PastedText.FindCharacter(text) is null;
        return isReadAsWritten ? ScalarStyle.Plain : ScalarStyle.SingleQuoted;
    }

    private static string FormatScalar(JsonNode? node) =>
        node?.GetValueKind() switch
        {
            null or JsonValueKind.Null => "null",
            JsonValueKind.True => "true",
            JsonValueKind.False => "false",
            _ => FormatNumber(node.ToJsonString()),
        };

    private static string FormatNumber(string json)
    {
        if (BigInteger.TryParse(json, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var integer))
        {
            return integer.ToString(CultureInfo.InvariantCulture);
        }

        var real = TextualForm.FormatReal(double.Parse(json, NumberStyles.Float, CultureInfo.InvariantCulture));
        return real switch
        {
            "infinity" => ".inf",
            "-infinity" => "-.inf",
            // Without a decimal point, YAML 1.1 would parse "1e+20" as a string.
            _ => real.Contains('.', StringComparison.Ordinal)
                ? real
                : real.Replace("e", ".0e", StringComparison.Ordinal),
        };
    }

    private sealed class CodePointOrder : IComparer<string>
    {
        public static readonly CodePointOrder Instance = new();

        public int Compare(string? x, string? y)
        {
            using var a = (x ?? "").EnumerateRunes().GetEnumerator();
            using var b = (y ?? "").EnumerateRunes().GetEnumerator();
            while (true)
            {
                var moreA = a.MoveNext();
                var moreB = b.MoveNext();
                if (!moreA || !moreB || a.Current != b.Current)
                {
                    return moreA && moreB ? a.Current.CompareTo(b.Current) : moreA.CompareTo(moreB);
                }
            }
        }
    }
}
