using System.Text.Json.Nodes;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Kubernetes.Client;
using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Dcs.Kubernetes.State;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;

namespace HaAgent.Dcs.Kubernetes.Storage;

/// <summary>Caches the cluster's Pods and objects, and changes them with compare-and-set. Thread-safe.</summary>
internal sealed class ObjectStore(ApiConnection connection, Random random)
{
    /// <summary>A starting controller manager deletes Endpoints without a Service, unless they have this.</summary>
    /// <remarks>Kubernetes plans to remove that exemption, so the Helm chart also creates the Services.</remarks>
    private const string KeepAnnotation = "control-plane.alpha.kubernetes.io/leader";

    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private volatile ObjectSnapshot _current = new(connection.Options);
    private volatile string? _lease;

    public ApiConnection Connection => connection;

    public KubernetesOptions Options => connection.Options;

    public KeyCache Keys { get; } = new(connection.Options.Self);

    public ObjectSnapshot Current => _current;

    /// <summary>
    /// The lease of this process, which is only a random ID. A new one replaces one that has expired.
    /// </summary>
    public LeaseId Lease => LeaseId.FromText(_lease);

    public LeaseStamp CreateStamp() => new(Lease, connection.Timing.Ttl, Options.Self.Value, Options.Resource);

    public string CreateId()
    {
        lock (_lock)
        {
            return $"{random.NextInt64():x16}";
        }
    }

    /// <inheritdoc cref="IDcsRecords.ReadFreshAsync"/>
    public Task<DcsReading> ReadAsync(DcsCall call) =>
        RetryAsync<DcsReading>(
            async () =>
            {
                var sentAt = connection.Now;
                await RefreshAsync(call);
                return new DcsReading.Available(Keys.State with { VanishedLock = null }, sentAt);
            },
            error => new DcsReading.Unavailable(error.Failure),
            call
        );

    /// <summary>Reads the Pods and the objects, and does so again if that reveals a restore.</summary>
    /// <exception cref="ApiException">A request failed.</exception>
    public async Task<ObjectSnapshot> RefreshAsync(DcsCall call)
    {
        var sentAt = connection.Now;
        var pods = ListAsync(ObjectSnapshot.PodResource, call);
        var objects = ListAsync(Options.Resource, call);
        await Task.WhenAll(pods, objects);
        if (Current is not { IsLoaded: true } loaded)
        {
            return await RefreshAsync(call);
        }

        connection.Freshness.Confirm(sentAt);
        return loaded;
    }

    /// <summary>
    /// Runs an operation on the cached snapshot, and repeats it after conflicts and temporary errors. A refusal counts
    /// only after a read, because the cache may be stale.
    /// </summary>
    public Task<T> TransactAsync<T>(
        Func<ObjectSnapshot, Task<T>> attempt,
        Func<T, bool> isSuccess,
        Func<ApiException, T> onError,
        DcsCall call
    ) =>
        RetryAsync(
            async () =>
            {
                if (Current is { IsLoaded: true } cached)
                {
                    var result = await attempt(cached);
                    if (isSuccess(result))
                    {
                        return result;
                    }
                }

                return await attempt(await RefreshAsync(call));
            },
            onError,
            call
        );

    public Task<WriteOutcome> TransactAsync(Func<ObjectSnapshot, Task<WriteOutcome>> attempt, DcsCall call) =>
        TransactAsync(attempt, outcome => outcome == WriteOutcome.Written, error => error.Outcome, call);

    /// <summary>Repeats an attempt until it succeeds, its error is permanent, or the deadline has passed.</summary>
    /// <param name="onError">Converts the last error to a result.</param>
    public async Task<T> RetryAsync<T>(Func<Task<T>> attempt, Func<ApiException, T> onError, DcsCall call)
    {
        var backoff = new RetryBackoff(InitialBackoff, MaxBackoff);
        while (true)
        {
            try
            {
                return await attempt();
            }
            catch (ApiException e) when (e.IsPermanent)
            {
                connection.ReportRejection(e);
                return onError(e);
            }
            catch (ApiException e)
            {
                if (!await backoff.TryWaitAsync(call, connection.Clock))
                {
                    return onError(e);
                }
            }
        }
    }

    /// <summary>Changes or creates an object, provided that it is still as in <paramref name="basis"/>.</summary>
    /// <param name="annotations">The annotations to change. A null value removes one.</param>
    /// <param name="subsets">The new addresses of an Endpoints object; null keeps them.</param>
    /// <exception cref="ApiException">The request failed. After a conflict, the cache has been updated.</exception>
    public Task WriteAsync(
        ObjectSnapshot basis,
        StateObject kind,
        Dictionary<string, string?> annotations,
        DcsCall call,
        JsonArray? subsets = null
    )
    {
        if (kind == StateObject.Leader && basis.Lock.IsRemembered)
        {
            // The object was deleted, emptied or reverted, so write back the annotations that were last seen.
            foreach (var (name, value) in basis.Lock.Annotations)
            {
                annotations.TryAdd(name, value);
            }
        }

        // Kubernetes routes no connections to Endpoints with this annotation.
        if (Options.UsesEndpoints && kind != StateObject.Leader)
        {
            annotations[KeepAnnotation] = "{}";
        }

        var body = CreateBody(basis[kind], Options.Labels!, annotations);
        if (Options.UsesEndpoints && subsets is not null)
        {
            body["subsets"] = subsets;
        }

        return SendAsync(basis, Options.Resource, basis[kind], body, call);
    }

    /// <summary>Changes a Pod, provided that it is still as in <paramref name="basis"/>.</summary>
    /// <inheritdoc cref="WriteAsync" path="/exception"/>
    public Task WritePodAsync(
        ObjectSnapshot basis,
        ApiObject pod,
        Dictionary<string, string?> labels,
        Dictionary<string, string?> annotations,
        DcsCall call
    ) => SendAsync(basis, ObjectSnapshot.PodResource, pod, CreateBody(pod, labels, annotations), call);

    /// <summary>Returns the body of a request that only names an object and gives it the cluster's labels.</summary>
    public JsonObject CreateBody(string name) => CreateBody(new(new(name)), Options.Labels!, annotations: []);

    /// <summary>Applies a response or an event, unless its request was sent before a restore was detected.</summary>
    public void Apply(ObjectSnapshot basis, string resource, Func<ObjectSet, ObjectSet> change)
    {
        ObjectSnapshot next;
        lock (_lock)
        {
            var set = _current.GetSet(resource);
            if (set.Epoch != basis.GetSet(resource).Epoch)
            {
                return;
            }

            next = _current.Observe(resource, change(set), connection.Now, connection.Timing.Ttl, Lease);
            if (Lease.IsNone || (next.Lock.IsExpired && next.Lock.Lease == Lease))
            {
                _lease = CreateId();
            }

            _current = next;
        }

        if (next.IsLoaded)
        {
            Keys.Rebuild(next.Keys, next.Sequence, next.Epoch, next.ClusterId);
        }
    }

    private static JsonObject CreateBody(
        ApiObject target,
        IEnumerable<KeyValuePair<string, string?>> labels,
        Dictionary<string, string?> annotations
    )
    {
        var changed = annotations.Where(annotation => target.Exists || annotation.Value is not null);
        var metadata = new JsonObject
        {
            ["name"] = target.Name,
            ["resourceVersion"] = target.Exists ? $"{target.Version}" : null,
            ["labels"] = labels.ToJsonObject(label => label.Key, label => label.Value),
            ["annotations"] = changed.ToJsonObject(annotation => annotation.Key, annotation => annotation.Value),
        };
        return new() { ["metadata"] = metadata.WithoutNulls() };
    }

    private async Task ListAsync(string resource, DcsCall call)
    {
        var basis = Current;
        var sentAt = connection.Now;
        var list = await connection.GetAsync(connection.GetListPath(resource), ApiJson.Default.ObjectList, call);
        Apply(basis, resource, set => set.WithList(list, basis.GetSet(resource), sentAt));
    }

    private async Task SendAsync(ObjectSnapshot basis, string resource, ApiObject target, JsonObject body, DcsCall call)
    {
        try
        {
            var (method, path) = target.Exists
                ? (HttpMethod.Patch, $"{resource}/{target.Name}")
                : (HttpMethod.Post, resource);
            var written = connection.Parse(
                await connection.SendAsync(method, path, body, call),
                ApiJson.Default.ApiObject
            );
            Apply(basis, resource, set => set.WithObject(written));
        }
        catch (ApiException e) when (e.IsConflict && IsCacheUnchanged())
        {
            await ListAsync(resource, call);
            if (!target.Exists && IsCacheUnchanged())
            {
                await AdoptAsync(target.Name, call);
            }

            throw;
        }

        bool IsCacheUnchanged() => Current.GetSet(resource)[target.Name].Version == target.Version;
    }

    /// <summary>Adds the cluster's labels to an object that a manifest has created without them.</summary>
    private async Task AdoptAsync(string name, DcsCall call)
    {
        var path = $"{Options.Resource}/{name}";
        var found = await connection.GetAsync(path, ApiJson.Default.ApiObject, call);
        if (Options.Labels.Any(label => found.Labels.GetValueOrDefault(label.Key, label.Value) != label.Value))
        {
            throw new ApiException(
                $"{path} exists, but its labels contradict {Options.Selector}; correct kubernetes.labels or scope"
            )
            {
                IsPermanent = true,
            };
        }

        await connection.SendAsync(HttpMethod.Patch, path, CreateBody(name), call);
    }
}
