using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Postgres.Tests;

/// <summary>Brings servers to where a rewind begins.</summary>
internal static class Histories
{
    /// <summary>Promotes the replica while the old primary goes on alone: table <c>t</c> has a row that is shared, and one that will be lost.</summary>
    public static async Task DivergeAsync(TestServer old, TestServer next)
    {
        await A_diverged_server.ShareARowAsync(old, next);
        await A_diverged_server.PromoteAsync(next);

        // As the new leader's agent does for every member. PostgreSQL 13 cannot start after a rewind without what it then streams.
        TestServer.Succeeds(
            await next.Server.ChangeSlotsAsync(
                [new SlotChange.CreatePhysical(new NodeName(old.Options.Name).SlotName())],
                TestServer.Stop
            )
        );
        await old.AskAsync("INSERT INTO t VALUES ('lost')");
    }
}
