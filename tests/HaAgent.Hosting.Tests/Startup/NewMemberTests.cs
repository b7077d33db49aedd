using System.Collections.Immutable;
using HaAgent.Hosting.Startup;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Tests.Startup;

public class NewMemberTests
{
    private static readonly NodeName Name = new("db-1");
    private static readonly ClusterState Existing = new() { Initialize = "7" };

    [Fact]
    public void IsNew_OnlyWithoutData()
    {
        Assert.True(NewMember.IsNew(Name, new DataDirectory.Empty(), Existing));
        Assert.False(NewMember.IsNew(Name, new DataDirectory.Unreadable("denied"), ClusterState.Empty));
    }

    [Theory]
    [InlineData("retained slot")]
    [InlineData("permanent slot")]
    [InlineData("last primary")]
    [InlineData("sync")]
    [InlineData("failsafe")]
    [InlineData("history")]
    public void IsKnownAfterItsKeyHasExpired_UnlessTheClusterWasRemoved(string record)
    {
        var cluster = record switch
        {
            "retained slot" => Existing with { Status = ClusterStatus.Empty with { RetainSlots = ["db_1"] } },
            "permanent slot" => Existing with { Config = new("""{"slots":{"db_1":{"type":"physical"}}}""", new(1)) },
            "last primary" => Existing with { Status = ClusterStatus.Empty with { Primary = new(Name, null) } },
            "sync" => Existing with { Sync = new(new("db-0"), 0, ["db-1"], new(1)) },
            "failsafe" => Existing with { Failsafe = ImmutableSortedDictionary<string, string>.Empty.Add("db-1", "") },
            _ => Existing with { History = [new(new(1), Lsn.Unknown, "", null, "db-1")] },
        };

        Assert.False(NewMember.IsNew(Name, new DataDirectory.Empty(), cluster));
        Assert.True(NewMember.IsNew(new("db-2"), new DataDirectory.Empty(), cluster));
        Assert.True(NewMember.IsNew(Name, new DataDirectory.Empty(), cluster with { Initialize = null }));
    }
}
