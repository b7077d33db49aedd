using System.Text.Json.Serialization;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>A key in a response of <c>/v1/kv</c> or <c>/v1/txn</c>.</summary>
/// <param name="Value">Null for an empty value, and in the result of a write.</param>
internal sealed record KvEntryJson(
    string Key,
    ulong Flags,
    long CreateIndex,
    long ModifyIndex,
    byte[]? Value = null,
    string? Session = null
);

/// <summary>One operation of a transaction.</summary>
internal sealed record KvOperationJson(string Verb, string Key)
{
    public byte[]? Value { get; init; }

    public ulong? Flags { get; init; }

    public long? Index { get; init; }

    public string? Session { get; init; }
}

internal sealed record TxnOperationJson([property: JsonPropertyName("KV")] KvOperationJson Operation);

internal sealed record TxnResultJson([property: JsonPropertyName("KV")] KvEntryJson Entry);

internal sealed record TxnErrorJson(string What);

internal sealed record TxnResponseJson(TxnResultJson[]? Results = null, TxnErrorJson[]? Errors = null);

/// <summary>A session in a response of <c>/v1/session</c>.</summary>
/// <param name="Ttl">A duration in Go's notation, such as <c>15s</c>; absent in the response to a creation.</param>
internal sealed record SessionJson(
    [property: JsonPropertyName("ID")] string Id,
    [property: JsonPropertyName("TTL")] string? Ttl = null
);

/// <summary>The request to create a session, with the same properties as Patroni's.</summary>
internal sealed record NewSessionJson(string Name, [property: JsonPropertyName("TTL")] string Ttl)
{
    /// <summary>Consul deletes the session's keys when the session ends.</summary>
    public string Behavior { get; } = "delete";

    public string LockDelay { get; } = "1ms";

    /// <summary>
    /// Without an empty list, Consul ends the session when its node fails the gossip health check. Consul 1.7 replaced
    /// this list with <see cref="NodeChecks"/>, but still accepts it.
    /// </summary>
    public string[] Checks { get; } = [];

    public string[] NodeChecks { get; } = [];
}

/// <summary>The serializers for the requests and responses of keys and sessions.</summary>
/// <remarks>Consul HTTP API reference, "KV Store", "Transactions" and "Sessions".</remarks>
[JsonSourceGenerationOptions(
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(KvEntryJson[]))]
[JsonSerializable(typeof(TxnOperationJson[]))]
[JsonSerializable(typeof(TxnResponseJson))]
[JsonSerializable(typeof(SessionJson[]))]
[JsonSerializable(typeof(NewSessionJson))]
internal sealed partial class ConsulJson : JsonSerializerContext;
