using HaAgent.Dcs.ZooKeeper.Protocol;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;

namespace HaAgent.Dcs.ZooKeeper.Client;

/// <summary>A session as the server has granted it.</summary>
internal sealed record SessionGrant(TimeSpan Timeout, LeaseId Id, ReadOnlyMemory<byte> Password);

/// <summary>One connection to one server, which responds in the order of the requests. Thread-safe.</summary>
/// <remarks>Requests throw <see cref="ZooKeeperException"/>. Only <see cref="Close"/> limits their duration.</remarks>
/// <param name="notify">Called after a watch event, and when the connection has ended.</param>
internal sealed class ZooKeeperChannel(Uri server, Stream stream, TimeProvider clock, Action notify)
{
    private const int MaxFrameLength = 16 << 20;
    private const int EventId = -1;
    private const int AuthId = -4;
    private const int ProtocolVersion = 0;
    private const int PasswordLength = 16;

    /// <summary>A restored server would refuse this client forever if it reported the zxid that it has seen.</summary>
    private const long LastSeenZxid = 0;

    private readonly Lock _lock = new();
    private readonly Queue<TaskCompletionSource<byte[]?>> _pending = [];
    private Task _writing = Task.CompletedTask;
    private volatile ZooKeeperException? _error;
    private int _lastId;

    public Uri Server => server;

    public bool IsOpen => _error is null;

    public Instant LastSentAt { get; private set; }

    public SessionGrant Session { get; private set; } = new(TimeSpan.Zero, LeaseId.None, new byte[PasswordLength]);

    /// <summary>Creates or resumes a session. Returns false if that session has expired.</summary>
    public async Task<bool> OpenAsync(SessionGrant? previous, TimeSpan timeout)
    {
        var (_, id, password) = previous ?? Session;
        var milliseconds = (int)Math.Min(timeout.TotalMilliseconds, int.MaxValue);
        const bool AcceptsReadOnlyServer = false;
        var request = new JuteWriter()
            .Add(ProtocolVersion)
            .Add(LastSeenZxid)
            .Add(milliseconds)
            .Add(id.ToNumber())
            .Add(password)
            .Add(AcceptsReadOnlyServer);
        var exchange = ExchangeAsync(request);

        // The task ends by closing the channel, which passes its failure to the pending requests.
        _ = ReceiveAsync().Observe("reading from ZooKeeper");
        var response = await exchange;
        response.ReadInt32(); // protocol version
        Session = new(
            TimeSpan.FromMilliseconds(response.ReadInt32()),
            LeaseId.FromNumber(response.ReadInt64()),
            response.ReadBuffer()
        );
        return Session.Timeout > TimeSpan.Zero;
    }

    /// <returns>The last transaction that the server has applied, and the body of the response.</returns>
    public async Task<(long Zxid, JuteReader Body)> SendAsync(ZooKeeperOp type, JuteWriter body)
    {
        var id = type == ZooKeeperOp.Auth ? AuthId : Interlocked.Increment(ref _lastId) & int.MaxValue;
        var response = await ExchangeAsync(new JuteWriter().Add(id).Add((int)type).Add(body));
        if (response.ReadInt32() != id)
        {
            throw ZooKeeperException.Malformed();
        }

        var zxid = response.ReadInt64();
        var code = (ZooKeeperCode)response.ReadInt32();
        return code == ZooKeeperCode.Ok ? (zxid, response) : throw new ZooKeeperException(code);
    }

    public async Task<(long Zxid, List<NodeResult> Results)> SendAsync(MultiRequest request)
    {
        var (zxid, body) = await SendAsync(request.Type, request.ToRecord());
        return (zxid, request.ParseResponse(body));
    }

    /// <summary>Closes the connection, but not the session. The pending requests fail with the error.</summary>
    public void Close(ZooKeeperException? error = null)
    {
        lock (_lock)
        {
            if (_error is not null)
            {
                return;
            }

            _error = error ?? new(ZooKeeperCode.ConnectionLoss);
            while (_pending.TryDequeue(out var request))
            {
                request.SetResult(null);
            }
        }

        stream.Dispose();
        notify();
    }

    private async Task<JuteReader> ExchangeAsync(JuteWriter record)
    {
        var response = new TaskCompletionSource<byte[]?>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_error is null)
            {
                LastSentAt = Instant.Now(clock);
                _pending.Enqueue(response);
                _writing = WriteAsync(_writing, new JuteWriter().Add(record.Written));
            }
            else
            {
                response.SetResult(null);
            }
        }

        return new(await response.Task ?? throw new ZooKeeperException(_error!.Code, _error.Message));
    }

    private async Task WriteAsync(Task previous, JuteWriter frame)
    {
        try
        {
            await previous;
            await stream.WriteAsync(frame.Written);
        }
        catch (Exception)
        {
            Close();
        }
    }

    private async Task ReceiveAsync()
    {
        try
        {
            while (true)
            {
                var frameLength = new JuteReader(await ReadAsync(sizeof(int))).ReadInt32();
                Dispatch(await ReadAsync(frameLength));
            }
        }
        catch (Exception e)
        {
            Close(e as ZooKeeperException);
        }
    }

    private async Task<byte[]> ReadAsync(int length)
    {
        var bytes = length is > 0 and <= MaxFrameLength ? new byte[length] : throw ZooKeeperException.Malformed();
        await stream.ReadExactlyAsync(bytes);
        return bytes;
    }

    private void Dispatch(byte[] frame)
    {
        if (new JuteReader(frame).ReadInt32() == EventId)
        {
            notify();
            return;
        }

        lock (_lock)
        {
            if (!_pending.TryDequeue(out var request))
            {
                throw ZooKeeperException.Malformed();
            }

            request.SetResult(frame);
        }
    }
}
