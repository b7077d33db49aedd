using HaAgent.Ctl.Errors;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;

namespace HaAgent.Ctl.DcsAccess;

/// <summary>
/// A view of one cluster's DCS connection that gives each request a timeout, and turns a failed read into an error
/// message.
/// </summary>
internal sealed class ClusterDcs(IOperatorDcs dcs, TimeProvider clock, CancellationToken cancellationToken)
    : IAsyncDisposable
{
    /// <summary>The timeout of each request. It is long enough to outlast a leader election in the DCS.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private long _credentialsVersion = CredentialFiles.Shared.Version;

    /// <summary>The lookups of the hosts of the DCS, which do not count against the timeout of a read.</summary>
    public Task HostLookups { get; init; } = Task.CompletedTask;

    /// <summary>Creates a client with the present certificate and password files, for a long-running command.</summary>
    public Func<IOperatorDcs>? Reopen { get; init; }

    /// <inheritdoc cref="IOperatorDcs.Name"/>
    public string Name => dcs.Name;

    /// <inheritdoc cref="IOperatorDcs.LastFailure"/>
    public string LastFailure => dcs.LastFailure;

    private bool HaveCredentialsChanged => _credentialsVersion != CredentialFiles.Shared.Version;

    private Instant Deadline => Instant.Now(clock) + RequestTimeout;

    /// <summary>
    /// Reads a linearizable snapshot of the cluster. The snapshot is empty if the cluster does not exist.
    /// </summary>
    /// <exception cref="CtlException">The DCS is unavailable.</exception>
    public async Task<ClusterState> ReadAsync()
    {
        await HostLookups.WaitAsync(cancellationToken);
        var reading = await dcs.ReadFreshAsync(Deadline, cancellationToken);

        // A command such as "list -W" can outlast a certificate or a password. If the files have changed, try again
        // with the new ones.
        if (reading is DcsReading.Unavailable && Reopen is not null && HaveCredentialsChanged)
        {
            _credentialsVersion = CredentialFiles.Shared.Version;
            await using var outdated = Interlocked.Exchange(ref dcs, Reopen());
            reading = await dcs.ReadFreshAsync(Deadline, cancellationToken);
        }

        // Lost hosts that return form their own quorum. Its keys no longer describe the cluster.
        if (reading is DcsReading.Available { Cluster.IsAbandoned: true })
        {
            throw new CtlException(
                $"The {dcs.Name} that responds at {dcs.Address} was abandoned in a recovery from a lost quorum. Run this command on the host that survived."
            );
        }

        return reading is DcsReading.Available available
            ? available.Cluster
            : throw new CtlException(
                $"Cannot read the cluster from {dcs.Name} at {dcs.Address}. "
                    + $"Check that {dcs.Name} is running, and check the DCS settings (last error: {dcs.LastFailure})."
            );
    }

    /// <inheritdoc cref="IDcsRecords.WriteAsync"/>
    public Task<WriteOutcome> WriteAsync(DcsRecord record, string? value, DcsVersion? expected) =>
        dcs.WriteAsync(record, value, expected, Deadline, cancellationToken);

    /// <summary>Writes a record, or fails the command.</summary>
    /// <param name="subject">Completes the error message "The DCS did not confirm ...".</param>
    /// <exception cref="CtlException">The write was refused, or its result is unknown.</exception>
    public async Task WriteOrFailAsync(DcsRecord record, string? value, DcsVersion? expected, string subject)
    {
        if (await WriteAsync(record, value, expected) != WriteOutcome.Written)
        {
            throw new CtlException($"The DCS did not confirm {subject}. Check with the list command, then try again.");
        }
    }

    /// <inheritdoc cref="IOperatorDcs.SurveyAsync"/>
    public Task<DcsSurvey> SurveyAsync() => dcs.SurveyAsync(cancellationToken);

    /// <summary>Deletes all keys of the cluster.</summary>
    public Task<WriteOutcome> DeleteAsync() => dcs.DeleteClusterAsync(Deadline, cancellationToken);

    public ValueTask DisposeAsync() => dcs.DisposeAsync();
}
