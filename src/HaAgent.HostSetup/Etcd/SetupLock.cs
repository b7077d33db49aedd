using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Etcd;

/// <summary>Keeps two hosts from changing the cluster at once. It expires if its command is killed.</summary>
internal sealed class SetupLock : IAsyncDisposable
{
    private const int TtlSeconds = 30;
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(5);

    private readonly EtcdAdmin _etcd;
    private readonly long _lease;
    private readonly PeriodicTimer _timer = new(RenewalInterval);
    private readonly Task _renewals;
    private bool _isReleased;

    private SetupLock(EtcdAdmin etcd, long lease)
    {
        (_etcd, _lease) = (etcd, lease);
        _renewals = RenewAsync();
    }

    /// <param name="holder">The name and the address of this host, which runs only one command at a time.</param>
    /// <returns>Null in a dry run, which only checks that the lock is free.</returns>
    /// <exception cref="SetupException">Another host holds the lock.</exception>
    public static async Task<SetupLock?> AcquireAsync(EtcdAdmin etcd, string prefix, string holder, bool isDryRun)
    {
        var held = (await etcd.ReadPrefixAsync(prefix)).Kvs.FirstOrDefault();
        if (held is not null && held.Value.ToStringUtf8() != holder)
        {
            throw Refuse(held.Value.ToStringUtf8());
        }

        if (isDryRun)
        {
            return null;
        }

        var grant = new LeaseGrantRequest { TTL = TtlSeconds };
        var lease = await etcd.CallAsync(
            (invoker, options) => new Lease.LeaseClient(invoker).LeaseGrantAsync(grant, options).ResponseAsync
        );
        var key = ByteString.CopyFromUtf8(prefix + "holder");
        var put = new PutRequest
        {
            Key = key,
            Value = ByteString.CopyFromUtf8(holder),
            Lease = lease.ID,
        };
        var request = new TxnRequest
        {
            Compare =
            {
                new Compare
                {
                    Key = key,
                    Target = Compare.Types.CompareTarget.Mod,
                    ModRevision = held?.ModRevision ?? 0,
                },
            },
            Success = { new RequestOp { RequestPut = put } },
        };
        await etcd.CallAsync((invoker, options) => new KV.KVClient(invoker).TxnAsync(request, options).ResponseAsync);

        // A repeated transaction fails although the first has succeeded, so read the result.
        held = (await etcd.ReadPrefixAsync(prefix)).Kvs.FirstOrDefault();
        return held?.Lease == lease.ID
            ? new(etcd, lease.ID)
            : throw Refuse(held?.Value.ToStringUtf8() ?? "another host");
    }

    /// <summary>Releases the lock. If etcd is unavailable, the lock expires.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_isReleased)
        {
            return;
        }

        _isReleased = true;
        _timer.Dispose();
        await _renewals;
        await TryAsync((leases, options) => leases.LeaseRevokeAsync(new() { ID = _lease }, options).ResponseAsync);
    }

    private static SetupException Refuse(string holder) =>
        new($"A command on {holder} is changing the hosts of the cluster. Run this command again when it has ended.");

    private async Task RenewAsync()
    {
        while (await _timer.WaitForNextTickAsync())
        {
            await TryAsync(
                async (leases, options) =>
                {
                    using var call = leases.LeaseKeepAlive(options);
                    await call.RequestStream.WriteAsync(new() { ID = _lease });
                    await call.ResponseStream.MoveNext();
                    return call;
                }
            );
        }
    }

    /// <summary>
    /// The command reports an outage of etcd itself, and etcd checks each change of its members again.
    /// </summary>
    private async Task TryAsync<T>(Func<Lease.LeaseClient, CallOptions, Task<T>> call)
        where T : class
    {
        try
        {
            await _etcd.CallAsync((invoker, options) => call(new(invoker), options), harmless: "not found");
        }
        catch (SetupException)
        {
            _timer.Dispose();
        }
    }
}
