using System.Net;
using System.Text;
using System.Text.Json;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Consul.Keys;

/// <summary>
/// Builds one request to <c>/v1/txn</c>. Consul applies all of its operations or none. Key names are relative to
/// <paramref name="prefix"/>.
/// </summary>
/// <remarks>
/// Consul's locks are advisory: a plain write to a locked key succeeds. Only the checks in a transaction protect a key.
/// </remarks>
internal sealed class ConsulTransaction(string prefix)
{
    /// <summary>The most operations that every Consul version accepts in one transaction.</summary>
    public const int MaxOperations = 64;

    /// <summary>Tools that read JSON numbers as doubles keep a smaller number intact.</summary>
    private const long WriteIdLimit = 1L << 53;

    private readonly List<KvOperationJson> _operations = [];
    private readonly HashSet<string> _deleted = new(StringComparer.Ordinal);

    /// <summary>A random number that is stored in the flags of each key that the transaction writes.</summary>
    /// <remarks>
    /// The number identifies the write if its response is lost. It also gives the key a new version if the value is
    /// unchanged, in which case Consul would skip the write.
    /// </remarks>
    public ulong WriteId { get; } = (ulong)Random.Shared.NextInt64(1, WriteIdLimit);

    /// <summary>Whether the transaction writes a key, so that the response shows the transaction's index.</summary>
    public bool WritesKey { get; private set; }

    /// <summary>The names of the keys that the transaction leaves deleted.</summary>
    public IReadOnlySet<string> Deleted => _deleted;

    /// <summary>Requires that the key has this version.</summary>
    public ConsulTransaction Expect(string name, DcsVersion version) =>
        Add(
            version == DcsVersion.Absent
                ? new("check-not-exists", prefix + name)
                : new("check-index", prefix + name) { Index = version.ToNumber() }
        );

    /// <summary>Requires that the key is locked by this session.</summary>
    public ConsulTransaction ExpectSession(string name, LeaseId session) =>
        Add(new("check-session", prefix + name) { Session = session.ToString() });

    /// <summary>Writes the key, or deletes it if <paramref name="value"/> is null.</summary>
    public ConsulTransaction Set(string name, string? value)
    {
        if (value is not null)
        {
            return Write("set", name, value, session: null);
        }

        _deleted.Add(name);
        return Add(new("delete", prefix + name));
    }

    /// <summary>Writes the key, and attaches it to a session.</summary>
    /// <param name="holder">The current session of the key; none if the key is absent or unlocked.</param>
    public ConsulTransaction Lock(string name, string value, LeaseId session, LeaseId holder)
    {
        if (!holder.IsNone && holder != session)
        {
            Write("unlock", name, value, holder.ToString());
        }

        return Write("lock", name, value, session.ToString());
    }

    /// <summary>Deletes all keys of the cluster.</summary>
    public ConsulTransaction DeleteAll() => Add(new("delete-tree", prefix));

    /// <summary>Builds the request. If the transaction writes a key, it ends by reading all keys.</summary>
    public ConsulRequest ToRequest()
    {
        IEnumerable<KvOperationJson> operations = WritesKey ? [.. _operations, new("get-tree", prefix)] : _operations;
        var json = JsonSerializer.Serialize(
            [.. operations.Select(operation => new TxnOperationJson(operation))],
            ConsulJson.Default.TxnOperationJsonArray
        );
        return new ConsulRequest(HttpMethod.Put, "txn", json) { ExpectedStatus = HttpStatusCode.Conflict };
    }

    private ConsulTransaction Write(string verb, string name, string value, string? session)
    {
        WritesKey = true;
        return Add(
            new(verb, prefix + name)
            {
                Value = Encoding.UTF8.GetBytes(value),
                Flags = WriteId,
                Session = session,
            }
        );
    }

    private ConsulTransaction Add(KvOperationJson operation)
    {
        _operations.Add(operation);
        return this;
    }
}
