using System.Collections.Immutable;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Grpc;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Endpoints;

/// <summary>The known etcd endpoints and the one that is currently in use. Thread-safe.</summary>
internal sealed class EtcdEndpoints : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Func<Uri, IGrpcChannel> _connect;
    private readonly Random _random;
    private readonly Dictionary<Uri, EtcdEndpoint> _endpointsByAddress = [];
    private ImmutableArray<Uri> _configured;
    private ImmutableArray<Uri> _addresses;
    private volatile EtcdEndpoint _current;
    private CancellationTokenSource _switchSource = new();
    private volatile int _serverCount;

    public EtcdEndpoints(ImmutableArray<Uri> configured, Func<Uri, IGrpcChannel> connect, Random random)
    {
        _configured = configured;
        _connect = connect;
        _random = random;
        _addresses = configured;
        _serverCount = configured.Length;
        _current = GetOrAddEndpoint(configured[0]);
    }

    /// <summary>
    /// The endpoint that new calls use. It changes when a call to it fails, and when an SRV lookup replaces the
    /// <c>srv://</c> placeholder.
    /// </summary>
    public EtcdEndpoint Current => _current;

    /// <summary>All addresses that are known, in the order in which they are tried.</summary>
    public ImmutableArray<Uri> All
    {
        get
        {
            lock (_lock)
            {
                return _addresses;
            }
        }
    }

    /// <summary>
    /// The number of distinct etcd servers. The time budget of an operation is divided among this many servers.
    /// </summary>
    public int ServerCount => _serverCount;

    /// <summary>Returns the endpoints for <see cref="All"/>, without the <c>srv://</c> placeholder.</summary>
    public ImmutableArray<EtcdEndpoint> GetServers()
    {
        lock (_lock)
        {
            return [.. _addresses.Where(url => url.Scheme != EtcdOptions.SrvScheme).Select(GetOrAddEndpoint)];
        }
    }

    /// <summary>
    /// Returns the current endpoint, and a token that is canceled when <see cref="TrySwitchFrom"/> switches to another
    /// endpoint.
    /// </summary>
    public (EtcdEndpoint Endpoint, CancellationToken Switched) GetCurrentWithToken()
    {
        lock (_lock)
        {
            return (_current, _switchSource.Token);
        }
    }

    /// <summary>
    /// Switches to the next endpoint, provided that <paramref name="endpoint"/> is still the current one and another
    /// endpoint is known that may belong to the same cluster.
    /// </summary>
    /// <param name="avoidFailedSince">Endpoints that have failed since then are skipped, unless all have.</param>
    /// <param name="preferred">An endpoint that is known to work, or null.</param>
    /// <returns>Whether this call switched the endpoint.</returns>
    public bool TrySwitchFrom(EtcdEndpoint endpoint, Instant avoidFailedSince, EtcdEndpoint? preferred = null)
    {
        CancellationTokenSource switchSource;
        lock (_lock)
        {
            if (endpoint != _current)
            {
                return false;
            }

            var index = _addresses.IndexOf(endpoint.Address);
            var others = _addresses
                .Skip(index + 1)
                .Concat(_addresses.Take(index))
                .Select(GetOrAddEndpoint)
                .Where(other => other.Relation != EtcdRelation.Separate);
            if (!others.Any())
            {
                return false;
            }

            _current = others.FirstOrDefault(other => other == preferred)
                ?? others.FirstOrDefault(other => !other.HasFailedSince(avoidFailedSince))
                ?? others.First();
            switchSource = _switchSource;
            _switchSource = new CancellationTokenSource();
        }

        switchSource.Cancel();
        switchSource.Dispose();
        return true;
    }

    /// <summary>
    /// Replaces the endpoints with those in etcd's member list. The configured endpoints are kept, and are tried last.
    /// </summary>
    /// <param name="responder">
    /// The endpoint that returned the list. Its address is known to work, so that address is used instead of the URLs
    /// that the responding member advertises.
    /// </param>
    /// <param name="others">The client URLs of the other members.</param>
    /// <param name="memberCount">The number of voting members that have a client URL.</param>
    public void UpdateFromMemberList(EtcdEndpoint responder, IEnumerable<Uri> others, int memberCount)
    {
        lock (_lock)
        {
            var shuffled = others.Distinct().ToArray();
            lock (_random)
            {
                _random.Shuffle(shuffled);
            }

            _addresses = [.. new[] { responder.Address }.Concat(shuffled).Concat(_configured).Distinct()];
            _serverCount = Math.Max(1, memberCount);
            Array.ForEach(shuffled, member => GetOrAddEndpoint(member).IsUnverified = false);
            if (!_addresses.Contains(_current.Address))
            {
                // The current endpoint is not in the new list, but calls may still be using it. Keep it open, and put
                // it last.
                _addresses = _addresses.Add(_current.Address);
            }

            foreach (var removed in _endpointsByAddress.Keys.Except(_addresses).ToArray())
            {
                _endpointsByAddress.Remove(removed, out var endpoint);
                endpoint!.Dispose();
            }
        }
    }

    /// <summary>Replaces the configured endpoints. The current endpoint stays in use until it fails.</summary>
    /// <param name="discoversMembers">Whether the known endpoints are kept until the next member list.</param>
    public void UpdateFromConfiguration(ImmutableArray<Uri> configured, bool discoversMembers)
    {
        lock (_lock)
        {
            foreach (var added in configured.Except(_addresses))
            {
                GetOrAddEndpoint(added).IsUnverified = true;
            }

            var kept = discoversMembers ? _addresses : [_current.Address];
            _configured = configured;
            _addresses = [.. kept.Union(configured)];
            _serverCount = discoversMembers ? _serverCount : _addresses.Length;
        }
    }

    /// <summary>
    /// Puts the endpoints from the SRV records first. The previously known endpoints follow, because DNS may be less
    /// current than etcd's member list. The <c>srv://</c> placeholder stays last.
    /// </summary>
    public void UpdateFromSrvRecords(ImmutableArray<Uri> discovered)
    {
        lock (_lock)
        {
            _addresses = [.. discovered.Concat(_addresses.Except(_configured)).Concat(_configured).Distinct()];
            _serverCount = discovered.Length;
            if (_configured.Contains(_current.Address))
            {
                _current = GetOrAddEndpoint(discovered[0]);
            }
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            foreach (var endpoint in _endpointsByAddress.Values)
            {
                endpoint.Dispose();
            }

            _switchSource.Dispose();
        }
    }

    private EtcdEndpoint GetOrAddEndpoint(Uri address)
    {
        if (!_endpointsByAddress.TryGetValue(address, out var endpoint))
        {
            endpoint = new EtcdEndpoint(address, _connect);
            _endpointsByAddress.Add(address, endpoint);
        }

        return endpoint;
    }
}
