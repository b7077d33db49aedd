using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Core.Formats;

namespace HaAgent.Dcs.Records;

/// <summary>Parses the <c>failsafe</c> key, which maps member names to REST API URLs.</summary>
internal static class FailsafeRecord
{
    /// <summary>Returns the URLs by member name, or null if the value is unreadable.</summary>
    public static ImmutableSortedDictionary<string, string>? Read(StoredKey key, RecordProblems problems)
    {
        if (problems.ReadObject(key, Validate) is not { } record)
        {
            return null;
        }

        var urls = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var member in record.EnumerateObject())
        {
            urls[member.Name] = TolerantJson.GetText(member.Value) ?? "";
        }

        return urls.ToImmutable();
    }

    private static string? Validate(JsonElement record) =>
        record.EnumerateObject().All(IsValidEntry) ? null : "an entry is not a member name with a URL";

    private static bool IsValidEntry(JsonProperty entry) =>
        PrintableText.IsName(entry.Name)
        && entry.Value.ValueKind is JsonValueKind.String or JsonValueKind.Null
        && MemberUrl.IsSafeApiUrl(entry.Value.GetString() ?? "");
}
