using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Model.Formats;
using Serilog.Events;

namespace HaAgent.Hosting.Logging;

/// <summary>Formats each record as one JSON object.</summary>
/// <remarks>
/// The keys are, in order: the attributes named in <c>log.format</c>, the entries of <c>log.static_fields</c>, the
/// stack trace of an exception, the message parameters (under names such as <c>rule_id</c>) and the event id. The stack
/// trace, the parameters and the event id never replace an earlier key.
/// </remarks>
internal sealed class JsonFormat : RecordFormat
{
    private readonly List<(string Name, string Key, Func<LogEvent, object>? Value)> _attributes;
    private readonly JsonObject _staticFields;
    private readonly bool _showsTraces;

    /// <summary>Creates the format from the <c>log</c> settings.</summary>
    /// <param name="names">
    /// The attribute names in <c>log.format</c>, if that setting is a string. If the setting is a list, the attributes
    /// come from <paramref name="options"/> instead.
    /// </param>
    public JsonFormat(LogOptions options, IEnumerable<string> names, RecordAttributes attributes)
    {
        var configured = options.Attributes.IsEmpty
            ? names.Select(name => new LogAttribute(name, name))
            : options.Attributes;
        _attributes =
        [
            .. configured.Select(attribute => (attribute.Name, attribute.OutputKey, attributes.Find(attribute.Name))),
        ];
        _staticFields = options.StaticFields;
        _showsTraces = attributes.ShowsTraces;
    }

    protected override string Render(LogEvent record)
    {
        var line = new JsonObject();
        var recordFields = record
            .Fields.Select(field => (Name: ToSnakeCase(field.Name), field.Value))
            .Append((RecordAttributes.EventId, record.EventId))
            .ToList();
        foreach (var (name, key, value) in _attributes)
        {
            line[key] = ToJsonNode(
                value is not null ? value(record) : recordFields.Find(field => field.Name == name).Value
            );
            recordFields.RemoveAll(field => field.Name == name);
        }

        foreach (var (key, value) in _staticFields)
        {
            line[key] = value?.DeepClone();
        }

        if (record.Exception is { } exception && _showsTraces)
        {
            line.TryAdd("exc_info", exception.ToString());
        }

        // Skip a parameter that is the whole message, because it would be a duplicate.
        foreach (var (name, value) in recordFields.Where(field => field.Value as string != record.MessageText))
        {
            line.TryAdd(name, ToJsonNode(value));
        }

        return JsonText.Spaced(line);
    }

    /// <summary>Converts a parameter to JSON. Numbers stay numbers, and a time span becomes seconds.</summary>
    private static JsonNode? ToJsonNode(object? value) =>
        value switch
        {
            null => null,
            bool flag => flag,
            int number => number,
            long number => number,
            double number when double.IsFinite(number) => number,
            TimeSpan span => span.TotalSeconds,
            _ => Convert.ToString(value, CultureInfo.InvariantCulture),
        };

    /// <summary><c>RuleId</c> and <c>ruleId</c> become <c>rule_id</c>.</summary>
    private static string ToSnakeCase(string name) => JsonNamingPolicy.SnakeCaseLower.ConvertName(name);
}
