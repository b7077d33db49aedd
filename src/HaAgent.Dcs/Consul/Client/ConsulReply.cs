using System.Net;
using System.Text.Json.Serialization.Metadata;
using HaAgent.Model.Formats;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>The response to a <see cref="ConsulRequest"/>, or the reason why there is none.</summary>
/// <param name="Status">The HTTP status; null if no response arrived.</param>
/// <param name="Text">The body; empty if no response arrived.</param>
/// <param name="Error">Null if the status is 200 or the request's expected status.</param>
internal sealed record ConsulReply(HttpStatusCode? Status, string Text, ConsulError? Error)
{
    public bool IsSuccess => Error is null;

    /// <summary>The value of the <c>X-Consul-Index</c> header; null if the response has none.</summary>
    public long? Index { get; init; }

    public static ConsulReply Failed(ConsulError error) => new(Status: null, "", error);

    /// <summary>Parses the body as JSON. Returns <see cref="Error"/> if the request has failed.</summary>
    public ConsulResult<T> Parse<T>(JsonTypeInfo<T> type)
        where T : class
    {
        if (Error is not null)
        {
            return Error;
        }

        return JsonInput.Deserialize(Text, type) is { } value ? value : ConsulError.NotConsul;
    }
}
