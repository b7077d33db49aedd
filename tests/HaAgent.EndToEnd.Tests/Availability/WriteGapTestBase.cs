using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Availability;

/// <summary>The base class of tests in which writes must resume although the test never ends its fault.</summary>
public abstract class WriteGapTestBase : DataLossTestBase
{
    /// <summary>Starts a client that writes to whichever server accepts writes.</summary>
    protected async Task<WriterClient> StartWriterAsync()
    {
        var writer = WriterClient.StartOnEach(
            [.. Cluster.Nodes.Select(node => node.ConnectionString)],
            TimeSpan.FromMilliseconds(50)
        );
        await writer.WaitForCommitAsync(LongTimeout);
        return writer;
    }

    /// <summary>Waits until a new client can commit, and records how long that took.</summary>
    protected async Task WaitUntilWritesResumeAsync()
    {
        // Try the servers independently, so that the timeouts of a hung one do not count.
        using var done = new CancellationTokenSource();
        var attempts = Cluster.Nodes.Select(node =>
            Eventually.HoldsAsync(
                "a server commits",
                RecoveryTimeout,
                async () =>
                    await node.QueryAsync(
                        "CREATE TABLE IF NOT EXISTS resumed(id int); INSERT INTO resumed DEFAULT VALUES RETURNING 1"
                    ) == "1",
                done.Token
            )
        );
        var elapsed = await await Task.WhenAny(attempts);
        await done.CancelAsync();

        var gap = FormattableString.Invariant($"{elapsed.TotalSeconds:0.0} s without writes");
        TestContext.Current.TestOutputHelper?.WriteLine(gap);
        TestArtifacts.RecordMeasurement(
            TestContext.Current.Test!.TestDisplayName.Split("Tests.")[^1],
            gap,
            "writes resume"
        );
    }
}
