using HaAgent.Features.Health;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Findings;
using HaAgent.Runtime.Status;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Features.Tests.Health;

[Quick]
public class DoctorEndpointsTests
{
    private readonly CountingSource _source = new();

    [Theory]
    [InlineData("diagnose")]
    [InlineData("support-files")]
    [InlineData("blockers")]
    public async Task DoesNoWork_WithoutThePassword(string path)
    {
        await using var api = await StartAsync(SecuredApi.Password);

        Assert.Equal(401, await PostAsync(api, path));
        await api.SendRawAsync($"GET /{path} HTTP/1.0\r\n\r\n");
        Assert.Equal(0, _source.Calls);
    }

    [Fact]
    public async Task UnprotectedApiWithholdsDetails_FromOtherHosts()
    {
        await using var api = await StartAsync("");

        var local = await api.SendBodyAsync("POST", "/diagnose", "");
        var remote = await api.SendBodyAsync("POST", "/diagnose", "", "X-Forwarded-For: 192.0.2.1\r\n");

        Assert.Contains("hunter2", local.Body, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", remote.Body, StringComparison.Ordinal);
        Assert.Contains("the login is rejected", remote.Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task UnprotectedApiWithholdsItsFiles_FromOtherHosts()
    {
        await using var api = await StartAsync("");
        _source.Release.SetResult();

        Assert.Equal(403, await PostAsync(api, "support-files", "X-Forwarded-For: 192.0.2.1\r\n"));
        Assert.Equal(200, await PostAsync(api, "support-files"));
        api.Source = SecuredApi.GetExternalAddress();
        Assert.Equal(403, await PostAsync(api, "support-files"));
    }

    [Fact]
    public async Task SharesTheWorkBetweenClients_AndRefusesTooMany()
    {
        const int Clients = 3 * DoctorEndpoints.MaxClients;
        await using var api = await StartAsync("");

        var requests = Enumerable.Range(0, Clients).Select(_ => PostAsync(api, "support-files")).ToList();
        await Eventually.HoldsAsync(
            "the excess clients are refused",
            TimeSpan.FromSeconds(10),
            () => requests.Count(request => request.IsCompleted) == Clients - DoctorEndpoints.MaxClients,
            TestContext.Current.CancellationToken
        );
        _source.Release.SetResult();

        Assert.Equal(DoctorEndpoints.MaxClients, (await Task.WhenAll(requests)).Count(code => code == 200));
        Assert.InRange(_source.Calls, 1, 2);
    }

    [Fact]
    public async Task StartsNoSecondThread_WhileAMeasurementHangs()
    {
        using var disk = new ManualResetEventSlim();
        var probe = new BlockingProbe<string>(new InstantTimeoutClock(TimeSpan.FromSeconds(7)));
        Task<string> Hang()
        {
            disk.Wait(TestContext.Current.CancellationToken);
            return Task.FromResult("");
        }

        Assert.Contains("no result", (await probe.RunAsync(Hang)).Error, StringComparison.Ordinal);
        Assert.Contains("still hangs", (await probe.RunAsync(Hang)).Error, StringComparison.Ordinal);
        disk.Set();
    }

    private static async Task<int> PostAsync(TestApiServer api, string path, string headers = "") =>
        (await api.SendRawAsync($"POST /{path} HTTP/1.0\r\n{headers}\r\n")).Code;

    private Task<TestApiServer> StartAsync(string restapi) =>
        TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            SecuredApi.ParseOptions(restapi),
            endpoints: status => [new DoctorEndpoints(_source, status, TestApiServer.Clock)]
        );

    private sealed class CountingSource : IDoctorSource
    {
        public int Calls { get; private set; }

        public TaskCompletionSource Release { get; } = new();

        public Task<DiagnosisReply> DiagnoseAsync(NodeStatus status)
        {
            Calls++;
            var finding = FindingCatalog.NotStreaming.Warning("the login is rejected", null, "", "") with
            {
                Detail = "hunter2",
            };
            return Task.FromResult(new DiagnosisReply(default, default, "n1", [finding], Parameters: null));
        }

        public Task<SwitchoverBlockers> FindBlockersAsync(NodeStatus status)
        {
            Calls++;
            return Task.FromResult(new SwitchoverBlockers(["SELECT salary"], []));
        }

        public async Task<SupportFile[]> ReadSupportFilesAsync()
        {
            Calls++;
            await Release.Task;
            return [];
        }
    }
}
