using System.Globalization;
using System.Net;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>Parses another member's response to <c>POST /failsafe</c>.</summary>
internal static class ConsentAnswerReader
{
    /// <summary>Never throws. A malformed response counts as a refusal.</summary>
    public static ConsentReading Read(NodeName member, HttpResponseMessage response, string body)
    {
        if (response.StatusCode != HttpStatusCode.OK || body != "Accepted")
        {
            var text = body.StartsWith('<') ? response.ReasonPhrase ?? "" : body;
            return new ConsentReading(
                member,
                PromisedFor: null,
                $"{(int)response.StatusCode} {PrintableText.Excerpt(text)}"
            );
        }

        if (PromisedFor(Header(response, "ttl")) is not { } promisedFor)
        {
            return new ConsentReading(member, PromisedFor: null, "its ttl header is not a number of seconds");
        }

        var isKnown = long.TryParse(Header(response, "lsn"), CultureInfo.InvariantCulture, out var lsn) && lsn > 0;
        return new ConsentReading(member, promisedFor, "") { Position = isKnown ? new Lsn((ulong)lsn) : Lsn.Unknown };
    }

    private static TimeSpan? PromisedFor(string? ttl)
    {
        if (ttl is null)
        {
            return ConsentReading.ShortestOfPeers;
        }

        return double.TryParse(ttl, CultureInfo.InvariantCulture, out var seconds) && double.IsFinite(seconds)
            ? TimeSpan.FromSeconds(Math.Clamp(seconds, 0, int.MaxValue))
            : null;
    }

    private static string? Header(HttpResponseMessage response, string name) =>
        response.Headers.TryGetValues(name, out var values) ? values.First() : null;
}
