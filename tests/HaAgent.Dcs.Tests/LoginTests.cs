using System.Text.Json.Nodes;
using Etcdserverpb;
using HaAgent.Core.Cluster;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Tests;

/// <summary>Tests authentication against an etcd that requires a password.</summary>
public sealed class A_login_at_etcd : IAsyncLifetime
{
    private const string User = "haagent";
    private const string Password = "it's the \"old\" 100% \\ %41 secret: ü";

    private EtcdServers _etcd = null!;
    private TestAgent _agent = null!;

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdServers.StartAsync();
        await _etcd.RequireLoginAsync(User, Password);
        _agent = await TestAgent.StartReadyAsync("a", _etcd.Hosts, section: Section(Password));
    }

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        await _etcd.DisposeAsync();
    }

    [Fact]
    public async Task Is_renewed_wherever_its_token_runs_out()
    {
        (string Name, Func<Task<bool>> Run)[] steps =
        [
            ("create", async () =>
                await _agent.Dcs.CreateAsync(
                    DcsRecord.Initialize,
                    "7000000000000000001",
                    _agent.NotAfter,
                    TestAgent.Stop
                ) == WriteOutcome.Written
            ),
            ("member", async () => await _agent.WriteMemberAsync("""{"state":"running"}""") == WriteOutcome.Written),
            ("acquire", async () => (await _agent.AcquireAsync()).Outcome == LeaseOutcome.Held),
            ("renew", async () => (await _agent.RenewAsync()).Outcome == LeaseOutcome.Held),
            ("write", async () =>
                await _agent.WriteAsync(DcsRecord.Status, """{"optime":5}""") == WriteOutcome.Written
            ),
            ("read", async () =>
                await _agent.Dcs.ReadFreshAsync(_agent.NotAfter, TestAgent.Stop) is DcsReading.Answered
            ),
            ("renew again", async () => (await _agent.RenewAsync()).Outcome == LeaseOutcome.Held),
            ("delete", async () =>
                await _agent.Dcs.DeleteAsync(DcsRecord.Initialize, null, _agent.NotAfter, TestAgent.Stop)
                == WriteOutcome.Written
            ),
            ("release", async () => await _agent.ReleaseAsync() == WriteOutcome.Written),
        ];
        foreach (var (what, step) in steps)
        {
            await VoidTokensAsync();
            Assert.True(await step(), what);
        }

        // The watch must also keep working.
        await VoidTokensAsync();
        await _etcd.WriteAsync("/service/batman/leader", "other");
        await Eventually.HoldsAsync(
            "the watch to deliver the new leader",
            TestAgent.Soon,
            () => _agent.View.LeaderName.Value == "other",
            TestAgent.Stop
        );
    }

    [Fact]
    public async Task Takes_over_a_reloaded_password_when_etcd_does_and_a_mistyped_one_costs_no_lease()
    {
        Assert.Equal(LeaseOutcome.Held, (await _agent.AcquireAsync()).Outcome);
        await ReloadAsync("mistyped");
        await VoidTokensAsync();
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);

        // Change the password in the file first.
        await ReloadAsync("new secret");
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);
        await _etcd.ChangePasswordAsync(User, "new secret");
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);

        // Change the password in etcd first.
        await _etcd.ChangePasswordAsync(User, "newer secret");
        Assert.Equal(LeaseOutcome.Unknown, (await _agent.RenewAsync()).Outcome);
        Assert.NotNull(_agent.Dcs.LoginRefused);
        await ReloadAsync("newer secret");
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);
        Assert.Null(_agent.Dcs.LoginRefused);
    }

    [Fact]
    public async Task Goes_over_to_another_user_only_when_that_one_may_lead()
    {
        Assert.Equal(LeaseOutcome.Held, (await _agent.AcquireAsync()).Outcome);
        await _etcd.AddUserAsync("newcomer", Password);
        await ReloadAsync(Password, "newcomer");
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);
        await VoidTokensAsync();
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);

        await _etcd.GrantAsync("newcomer");
        await VoidTokensAsync();
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);
        await _etcd.ChangePasswordAsync(User, "unknown to the agent");
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);
        Assert.Equal(WriteOutcome.Written, await _agent.WriteMemberAsync("{}"));
    }

    private Task VoidTokensAsync() => _etcd.ChangePasswordAsync(User, Password);

    private Task ReloadAsync(string password, string user = User)
    {
        var section = Section(password, user);
        section["hosts"] = _etcd.Hosts;
        return _agent.Dcs.UseAsync(EtcdOptions.Read(section, "batman", "service", "a"), TestAgent.Stop);
    }

    private static JsonObject Section(string password, string user = User) =>
        new() { ["username"] = user, ["password"] = password };
}

/// <summary>Tests the auth token, which concurrent calls share.</summary>
public sealed class A_token
{
    [Fact]
    public async Task Stays_in_use_until_there_is_another()
    {
        var login = new EtcdLogin(
            new EtcdUser("haagent", "secret"),
            "etcd3",
            new EtcdNotices(NullLogger.Instance),
            NullLogger.Instance
        );
        var first = GrpcReply<AuthenticateResponse>.Of(new AuthenticateResponse { Token = "first" });
        var status = await login.AuthenticateAsync(Answering(Task.FromResult(first)));
        Assert.True(status.IsOk);

        var answer = new TaskCompletionSource<GrpcReply<AuthenticateResponse>>();
        var again = login.AuthenticateAsync(Answering(answer.Task));
        Assert.Equal("first", login.Token);
        answer.SetResult(GrpcReply<AuthenticateResponse>.Failed(GrpcStatus.TimedOut("late")));
        Assert.False((await again).IsOk);
        Assert.Equal("first", login.Token);
    }

    private static LoginCalls Answering(Task<GrpcReply<AuthenticateResponse>> answer) =>
        new(_ => answer, _ => Task.FromResult(GrpcStatus.Ok));
}
