using System.Buffers.Text;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Events;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>One entry of <c>haagent.webhooks</c>.</summary>
/// <param name="Setting">The path of the entry, such as <c>haagent.webhooks.0</c>.</param>
/// <param name="Url">Where to post events. Its path and query may contain a secret.</param>
/// <param name="SigningKey">The HMAC key; empty if requests are not signed.</param>
/// <param name="Kinds">The kinds of events to send.</param>
/// <param name="Timeout">The time limit for one attempt.</param>
/// <param name="CaCertificateFile">The CAs that verify the receiver; null to use the system's trust store.</param>
public sealed record WebhookOptions(
    string Setting,
    Uri Url,
    ImmutableArray<byte> SigningKey,
    ImmutableArray<string> Kinds,
    TimeSpan Timeout,
    string? CaCertificateFile
)
{
    public const string Section = "haagent.webhooks";

    /// <summary>The Standard Webhooks specification marks a key in Base64 with this prefix.</summary>
    private const string EncodedKeyPrefix = "whsec_";

    private const int MaxCount = 16;
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Names the webhook without the parts of the URL that may be secret.</summary>
    public override string ToString() => $"{Setting} ({Url.Scheme}://{Url.Authority})";

    /// <summary>Reads the list, in which secret files have already been replaced by their content.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    internal static ImmutableArray<WebhookOptions> ReadAll(JsonNode? node) =>
        node switch
        {
            null => [],
            JsonArray { Count: <= MaxCount } list => [.. list.Select(Read)],
            _ => throw new ConfigurationException(
                Section,
                value: null,
                "must be a list of at most 16 entries, each of which begins with \"- url:\"."
            ),
        };

    private static WebhookOptions Read(JsonNode? node, int index)
    {
        var path = string.Create(CultureInfo.InvariantCulture, $"{Section}.{index}");
        if (node is not JsonObject entry)
        {
            throw new ConfigurationException(path, value: null, "must be a section with url and, normally, secret.");
        }

        var url = ReadUrl(entry, path);
        return new(
            path,
            url,
            ReadKey(entry, path),
            ReadKinds(entry, path),
            ReadTimeout(entry, path),
            ReadCaFile(entry, path, url)
        );
    }

    private static Uri ReadUrl(JsonObject entry, string path) =>
        ValueParsers.GetText(entry["url"]) is { } text
        && MemberUrl.IsSafeApiUrl(text)
        && Uri.TryCreate(text, UriKind.Absolute, out var url)
        && url is { Scheme: "http" or "https", UserInfo: "" }
            ? url
            : throw new ConfigurationException(
                $"{path}.url",
                value: null,
                "must be an http:// or https:// URL without a user name or password."
            );

    private static ImmutableArray<byte> ReadKey(JsonObject entry, string path)
    {
        if (!entry.ContainsKey("secret"))
        {
            return [];
        }

        // An empty secret is usually a template variable that was not set, and must not disable the signature.
        if (ValueParsers.GetText(entry["secret"]) is not { Length: > 0 } secret)
        {
            throw new ConfigurationException($"{path}.secret", value: null, "must be a string that is not empty.");
        }

        if (!secret.StartsWith(EncodedKeyPrefix, StringComparison.Ordinal))
        {
            return [.. Encoding.UTF8.GetBytes(secret)];
        }

        var encoded = secret[EncodedKeyPrefix.Length..];
        return Base64.IsValid(encoded, out var length) && length > 0
            ? [.. Convert.FromBase64String(encoded)]
            : throw new ConfigurationException($"{path}.secret", value: null, "must continue in Base64 after whsec_.");
    }

    private static ImmutableArray<string> ReadKinds(JsonObject entry, string path)
    {
        if (entry["kinds"] is not { } node)
        {
            return EventKinds.All;
        }

        var kinds = ValueParsers.ParseList(node);
        return kinds.Count > 0 && kinds.All(EventKinds.All.Contains)
            ? [.. kinds]
            : throw new ConfigurationException(
                $"{path}.kinds",
                TextualForm.Format(node),
                $"must be a list of these kinds: {string.Join(", ", EventKinds.All)}."
            );
    }

    private static TimeSpan ReadTimeout(JsonObject entry, string path)
    {
        if (entry["timeout"] is not { } node)
        {
            return DefaultTimeout;
        }

        return ValueParsers.ParseInteger(node, "s") is >= 1 and <= 60 and var seconds
            ? TimeSpan.FromSeconds(seconds)
            : throw new ConfigurationException($"{path}.timeout", TextualForm.Format(node), "must be from 1s to 60s.");
    }

    private static string? ReadCaFile(JsonObject entry, string path, Uri url)
    {
        if (!entry.ContainsKey("cacert"))
        {
            return null;
        }

        return ValueParsers.GetText(entry["cacert"]) is { Length: > 0 } file && url.Scheme == Uri.UriSchemeHttps
            ? file
            : throw new ConfigurationException(
                $"{path}.cacert",
                TextualForm.Format(entry["cacert"]),
                "must be the path of a PEM file, and needs an https:// URL."
            );
    }
}
