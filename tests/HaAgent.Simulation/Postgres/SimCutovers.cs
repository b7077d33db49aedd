using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>The work directories of restores and upgrades on one host. They survive a loss of power.</summary>
internal sealed class SimCutovers(SimPostgresServer server)
{
    private readonly SortedDictionary<long, SimDataExchange> _exchanges = [];

    /// <summary>Makes the current step fail at the end of its next piece of work.</summary>
    public bool FailsNext { get; set; }

    public SimCutoverData Open(ClusterOperation operation, TimeProvider clock)
    {
        _exchanges.TryAdd(operation.Generation, new(server, keepsOld: operation.Request.Kind == OperationKind.Restore));
        return new(server, _exchanges[operation.Generation], operation, clock, ThrowIfFailing);
    }

    public void CleanUp(ClusterOperation? last)
    {
        var inUse = last is { IsOpen: true } or { CanContinue: true } ? last.Generation : 0;
        foreach (var generation in _exchanges.Keys.Except([inUse]))
        {
            _exchanges[generation].CleanUp();
        }
    }

    public void ThrowIfFailing()
    {
        if (FailsNext)
        {
            FailsNext = false;
            throw new StepFailedException("a failure was injected");
        }
    }
}

/// <summary>Mirrors <c>DataExchange</c>.</summary>
internal sealed class SimDataExchange(SimPostgresServer server, bool keepsOld)
{
    public SimDirectory? Old { get; private set; }
    public SimDirectory? New { get; set; }

    public void MoveOut()
    {
        if (Old is null)
        {
            Old = new();
            Old.CopyFrom(server.Directory);
            Replace(new() { Content = DirectoryContent.Partial });
        }
    }

    public void MoveIn()
    {
        if (New is not null)
        {
            New.CopyId = server.Environment.NewCopyId();
            Replace(New);
            New = null;
        }
    }

    public void Revert()
    {
        if (Old is not null && !keepsOld)
        {
            Replace(Old);
        }

        Delete();
    }

    public void CleanUp()
    {
        if (server.Directory.Content != DirectoryContent.Initialized)
        {
            Revert();
        }

        Delete();
    }

    public void Delete() => Old = New = null;

    private void Replace(SimDirectory data)
    {
        if (server.HasProcesses)
        {
            throw new StepFailedException("a server is running");
        }

        // The configuration files stay in place.
        var live = server.Directory;
        var files = (live.DynamicConfig, live.IsSynchronous, live.SynchronousStandbyNames);
        live.CopyFrom(data);
        (live.DynamicConfig, live.IsSynchronous, live.SynchronousStandbyNames) = files;
        server.Log($"its data is replaced by {data.Branch?.ToString() ?? "nothing"}");
    }
}

/// <summary>
/// Mirrors <c>MajorUpgrade</c> and <c>PointInTimeRestore</c>. The archive has all acknowledged commits.
/// </summary>
internal sealed class SimCutoverData(
    SimPostgresServer server,
    SimDataExchange exchange,
    ClusterOperation operation,
    TimeProvider clock,
    Action throwIfFailing
) : ICutoverData
{
    private SimPostgresEnvironment Environment => server.Environment;

    /// <summary>Stands for a program or a series of renames, which takes time and can fail.</summary>
    public async Task<StepOutcome> WorkAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(server.Random.Seconds(0.3, 1), clock, cancellationToken);
        throwIfFailing();
        return new() { CanBackUp = true };
    }

    public Task<StepOutcome> ExecuteAsync(StepAction action, ClusterState cluster, CancellationToken cancellationToken)
    {
        if (action == StepAction.Recover)
        {
            var target = new Lsn(operation.Request.Target!.Lsn!.Value);
            var branch = Environment.LastCommit!.Branch.FindBranchAt(target);
            exchange.New = new()
            {
                SystemIdentifier = cluster.Initialize!,
                Branch = branch,
                Flushed = target,
                HasStandbySignal = true,
            };
        }
        else if (action is StepAction.Rebuild or StepAction.Analyze)
        {
            exchange.Delete();
        }

        return WorkAsync(cancellationToken);
    }

    public async Task<(string SystemIdentifier, WalPosition Checkpoint)> ConvertAsync(
        Timeline unused,
        CancellationToken cancellationToken
    )
    {
        var data = exchange.New = operation.Request.Kind == OperationKind.Upgrade ? Upgrade() : Promote(unused);
        data.Branch!.Generation = operation.Generation;
        await WorkAsync(cancellationToken);
        return (data.SystemIdentifier, data.Checkpoint!.Position);
    }

    public async Task InstallAsync()
    {
        if (exchange.New is null && operation.Request.Kind == OperationKind.Restore)
        {
            throw new StepFailedException("the restored data is gone");
        }

        exchange.MoveOut();
        await WorkAsync(CancellationToken.None);
        exchange.MoveIn();
    }

    public async Task LinkAsync(Upstream primary, CancellationToken cancellationToken)
    {
        await WorkAsync(cancellationToken);
        var catalogs = Environment.UpgradedCatalogs!;
        if (catalogs.Branch!.Writer is not { IsWritable: true } source || source.ConnUrl != primary.ConnUrl)
        {
            throw new StepFailedException("the catalogs cannot be fetched");
        }

        if (server.Directory.WalEnd != catalogs.Branch.UpgradedFrom!.WalEnd)
        {
            throw new InvalidOperationException("The user data differs from that of the old primary.");
        }

        exchange.New = new();
        exchange.New.CopyFrom(catalogs);
        exchange.New.HasStandbySignal = true;
        exchange.New.State = ControlState.ShutDownInRecovery;
        exchange.New.MinimumRecoveryEnd = (catalogs.Branch, catalogs.Flushed);
        await InstallAsync();
    }

    public async Task RevertAsync()
    {
        await WorkAsync(CancellationToken.None);
        exchange.Revert();
    }

    private SimDirectory Upgrade()
    {
        exchange.MoveOut();
        var (old, data) = (exchange.Old!, new SimDirectory());
        var branch = Environment.NewBranch(new(1), parent: null, Lsn.Unknown, server);
        (branch.UpgradedFrom, branch.RestoredIn) = (old, old.Branch!.RestoredIn);
        data.Initialize(Environment.NewSystemIdentifier(), branch, new(old.Flushed.Value + (16 << 20)));
        return Environment.UpgradedCatalogs = data;
    }

    private SimDirectory Promote(Timeline timeline)
    {
        if (exchange.New is not { HasStandbySignal: true } restored)
        {
            throw new StepFailedException("the restored server is no longer in recovery");
        }

        var branch = Environment.NewBranch(timeline, restored.Branch, restored.Flushed, server);
        (branch.RestoredIn, restored.HasStandbySignal) = (operation.Generation, false);
        restored.Initialize(restored.SystemIdentifier, branch, restored.Flushed);
        return restored;
    }
}
