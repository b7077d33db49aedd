using System.Text.Json.Nodes;
using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Model.Cluster;
using HaAgent.Testing;

namespace HaAgent.Dcs.Tests.Kubernetes;

/// <summary>Runs the contract on a real API server. Each test has its own namespace.</summary>
public abstract class ApiServerTests(SharedApiServer server, bool usesEndpoints) : KubernetesContractTests
{
    private readonly JsonObject _settings = new() { ["use_endpoints"] = usesEndpoints, ["pod_ip"] = "10.0.0.1" };
    private ApiAccess _access = new KubeConfig(server.KubeConfig).GetAccess(contextName: null);

    [Fact]
    public Task RenewsWithRotatedToken_AfterUnauthorizedResponses() =>
        TestAsync(async () =>
        {
            using var directory = TempDirectory.Create("token");
            var file = directory.GetFilePath("token");
            await File.WriteAllTextAsync(file, "admin", Cancellation);
            _access = _access with { GetAuthorization = ApiAccess.FollowToken(new("token", file)) };
            var a = StartAgent("a");
            await a.AcquireAsync(null, Deadline, Cancellation);

            await File.WriteAllTextAsync(file, "expired", Cancellation);
            var renewal = a.RenewAsync(mayCreate: false, Deadline, Cancellation);
            await WaitUntilAsync(() => Task.FromResult(a.LastFailure.Contains("HTTP 401", StringComparison.Ordinal)));
            await File.WriteAllTextAsync(file, "admin", Cancellation);
            Assert.Equal(LeaseOutcome.Held, (await renewal).Outcome);

            await File.WriteAllTextAsync(file, "guest", Cancellation);
            var forbidden = await a.RenewAsync(mayCreate: false, Deadline, Cancellation);
            Assert.Equal(LeaseOutcome.Unknown, forbidden.Outcome);
            Assert.Contains("cannot patch resource", forbidden.Detail, StringComparison.Ordinal);
        });

    [Fact]
    public Task DoesNotJoinOrLead_WhenAnotherMemberUsesTheOtherResource() =>
        TestAsync(async () =>
        {
            await StartAgent("a").WriteMemberAsync(MemberJson, Deadline, Cancellation);
            _settings["use_endpoints"] = !(bool)_settings["use_endpoints"]!;
            var b = StartAgent("b");

            Assert.Contains(
                "use_endpoints",
                await b.JoinCheck!.FindReasonToWaitAsync(null, Cancellation),
                StringComparison.Ordinal
            );
            Assert.Equal(LeaseOutcome.NotHeld, (await b.ForceAcquireAsync(Deadline, Cancellation)).Outcome);
        });

    [Theory]
    [InlineData("{}", WriteOutcome.Written)]
    [InlineData("""{"cluster-name":"other"}""", WriteOutcome.Denied)]
    public Task AdoptsExistingObject_UnlessItBelongsToAnotherCluster(string labels, WriteOutcome expected) =>
        TestAsync(async () =>
        {
            await SendAsync(
                HttpMethod.Post,
                CreateOptions(Scope, "a").Resource,
                $$$"""{"metadata":{"labels":{{{labels}}},"name":"{{{Scope}}}-config"}}"""
            );
            Assert.Equal(expected, await WriteAsync(StartAgent("a"), DcsRecord.Config, "{}"));
        });

    private protected override KubernetesOptions CreateOptions(string scope, string memberName) =>
        new(_settings, scope, memberName, _access);

    protected override async Task RunAsync(Func<Task> test)
    {
        _settings["namespace"] = Scope;
        await SendAsync(HttpMethod.Post, "../../namespaces", $$$"""{"metadata":{"name":"{{{Scope}}}"}}""");
        await base.RunAsync(test);
    }
}

[Collection(nameof(SharedApiServer))]
public sealed class EndpointsApiServerTests(SharedApiServer server) : ApiServerTests(server, usesEndpoints: true);

[Collection(nameof(SharedApiServer))]
public sealed class ConfigMapsApiServerTests(SharedApiServer server) : ApiServerTests(server, usesEndpoints: false);
