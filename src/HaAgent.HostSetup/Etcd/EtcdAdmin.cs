using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Etcd;

/// <summary>A client of etcd that acts as its user <c>root</c>.</summary>
/// <remarks>A call is repeated until a member answers, so each one must tolerate that.</remarks>
/// <param name="handler">It supplies the certificates, and is disposed with the client.</param>
internal sealed class EtcdAdmin(SocketsHttpHandler handler, IEnumerable<Uri> endpoints) : IDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private Uri[] _endpoints = [.. endpoints.Distinct()];

    /// <summary>Calls the first member that can answer.</summary>
    /// <param name="harmless">Part of an error message that means that the work is already done.</param>
    /// <returns>The response; null after a harmless error.</returns>
    /// <exception cref="SetupException">etcd has refused the call, or no member has answered in time.</exception>
    public async Task<T?> CallAsync<T>(Func<CallInvoker, CallOptions, Task<T>> call, string? harmless)
        where T : class
    {
        var elapsed = Stopwatch.StartNew();
        while (true)
        {
            var candidates = _endpoints;
            try
            {
                return await CallOneAsync(candidates[0], call);
            }
            catch (RpcException e)
                when (harmless is not null && e.Status.Detail.Contains(harmless, StringComparison.Ordinal))
            {
                return null;
            }
            catch (RpcException e) when (!IsTransient(e) || elapsed.Elapsed > RetryTimeout)
            {
                var servers = string.Join(", ", candidates.Select(url => url.Authority).Order(StringComparer.Ordinal));
                var cause = e.Status.DebugException?.GetBaseException().Message ?? $"{e.StatusCode} {e.Status.Detail}";
                var problem = IsTransient(e) ? "is unreachable or has no quorum" : "has refused a request";
                throw new SetupException($"etcd at {servers} {problem}: {cause.TrimEnd('.', ' ')}.");
            }
            catch (RpcException)
            {
                _endpoints = [.. candidates.Skip(1), candidates[0]];
                await Task.Delay(RetryDelay);
            }
        }
    }

    /// <inheritdoc cref="CallAsync{T}(Func{CallInvoker, CallOptions, Task{T}}, string)"/>
    public async Task<T> CallAsync<T>(Func<CallInvoker, CallOptions, Task<T>> call)
        where T : class => (await CallAsync(call, harmless: null))!; // Only a harmless error yields null.

    /// <summary>Calls one member once.</summary>
    /// <exception cref="RpcException">The call has failed.</exception>
    public async Task<T> CallOneAsync<T>(Uri endpoint, Func<CallInvoker, CallOptions, Task<T>> call)
    {
        // The handler keeps the connections. An invoker turns off the channel's own backoff after a failure.
        using var client = new HttpClient(handler, disposeHandler: false);
        using var channel = GrpcChannel.ForAddress(endpoint, new() { HttpClient = client });
        return await call(channel.CreateCallInvoker(), new CallOptions(deadline: DateTime.UtcNow + CallTimeout));
    }

    public Task<RangeResponse> ReadPrefixAsync(string prefix)
    {
        var request = new RangeRequest { Key = ByteString.CopyFromUtf8(prefix), RangeEnd = GetRangeEnd(prefix) };
        return CallAsync((invoker, options) => new KV.KVClient(invoker).RangeAsync(request, options).ResponseAsync);
    }

    public Task PutAsync(string key, string value)
    {
        var request = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };
        return CallAsync((invoker, options) => new KV.KVClient(invoker).PutAsync(request, options).ResponseAsync);
    }

    public Task DeleteAsync(string key)
    {
        var request = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(key) };
        return CallAsync(
            (invoker, options) => new KV.KVClient(invoker).DeleteRangeAsync(request, options).ResponseAsync
        );
    }

    /// <summary>
    /// Lists the members, and asks each one for its status. Later calls prefer the voters that are up.
    /// </summary>
    public async Task<EtcdRoster> SurveyAsync()
    {
        // Before etcd 3.5, the list is current only after a linearizable read.
        await ReadPrefixAsync("/haagent-hosts/lock/");
        var list = await CallAsync(
            (invoker, options) => new Cluster.ClusterClient(invoker).MemberListAsync(new(), options).ResponseAsync
        );
        var roster = new EtcdRoster(await Task.WhenAll(list.Members.Select(DescribeAsync)));
        var best = roster.Members.OrderBy(peer => (!peer.IsUp, peer.IsLearner)).Select(peer => peer.ClientUrl);
        _endpoints = [.. best.OfType<Uri>()];
        return roster;
    }

    /// <summary>Returns null if the member does not answer.</summary>
    public async Task<StatusResponse?> FindStatusAsync(Uri endpoint)
    {
        try
        {
            return await CallOneAsync(endpoint, (invoker, options) =>
                new Maintenance.MaintenanceClient(invoker).StatusAsync(new(), options).ResponseAsync
            );
        }
        catch (RpcException)
        {
            return null;
        }
    }

    /// <summary>Returns the end of the range of all keys with a prefix that ends with a slash.</summary>
    public static ByteString GetRangeEnd(string prefix) => ByteString.CopyFromUtf8(prefix[..^1] + (char)('/' + 1));

    public void Dispose() => handler.Dispose();

    private async Task<EtcdPeer> DescribeAsync(Member member)
    {
        var client = member.ClientURLs.Select(url => new Uri(url)).FirstOrDefault();
        var status = client is null ? null : await FindStatusAsync(client);
        var isUp = status is { Leader: not 0 } && status.Header.MemberId == member.ID;
        return new(member.ID, member.Name, new Uri(member.PeerURLs[0]), client, member.IsLearner)
        {
            Version = isUp ? Version.Parse(status!.Version.Split('-')[0]) : null,
            IsLeader = status?.Leader == member.ID,
        };
    }

    private static bool IsTransient(RpcException error) =>
        error.Status.DebugException is not null
        || error.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Cancelled
        || error.Status.Detail.Contains("not supported for learner", StringComparison.Ordinal)
        || error.Status.Detail.Contains("deadline exceeded", StringComparison.Ordinal);
}
