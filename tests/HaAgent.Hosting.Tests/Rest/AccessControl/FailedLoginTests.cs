using System.Net;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

public class FailedLoginTests
{
    private const string Correct = SecuredApi.PasswordHeader;
    private const string Wrong = "Authorization: Basic YTpi\r\n";

    [Theory]
    [InlineData("GET", "/config")]
    [InlineData("POST", "/reload")]
    [InlineData("POST", "/failsafe")]
    public async Task LimitsGuesses_ButNotHealthChecksFailsafeOrOtherAddresses(string method, string path)
    {
        using var log = new CapturedLog();
        var clock = new StoppedClock(); // No failure expires by this clock.
        var status = NodeStatusBuilder.Primary(clock).WithSettings(settings => settings with { Failsafe = true });
        var options = SecuredApi.ParseOptions(SecuredApi.Password);
        await using var api = await TestApiServer.StartAsync(status, options, log, clock: clock);
        for (var attempt = 0; attempt < 10; attempt++)
        {
            Assert.NotEqual(429, await SendAsync(method, path, Wrong));
        }

        Assert.Contains("Failed login from 127.0.0.1: wrong user name or password", log.GetLines(LogLevel.Warning));
        Assert.Equal(429, await SendAsync(method, path, Wrong));
        Assert.Equal(429, await SendAsync("GET", "/config", Correct));
        Assert.Equal(200, await SendAsync("GET", "/config", ""));
        Assert.Equal(200, await SendAsync("GET", "/primary", Wrong));
        Assert.Equal(400, await SendAsync("POST", "/failsafe", Correct)); // Only the body is refused.
        api.Source = IPAddress.Parse("127.0.0.2");
        Assert.Equal(200, await SendAsync("GET", "/config", Correct));

        async Task<int> SendAsync(string verb, string target, string header) =>
            (await api.SendBodyAsync(verb, target, "{}", header)).Code;
    }

    [Theory]
    [InlineData("allowlist: [192.0.2.1]", "GET", "/config")]
    [InlineData("allowlist_include_members: true", "GET", "/config")]
    [InlineData("allowlist_include_members: true", "POST", "/failsafe")]
    public async Task DoesNotConfirmPassword_OutsideTheAllowlist(string allowlist, string method, string path)
    {
        await using var api = await SecuredApi.StartAsync($"{SecuredApi.Password}, {allowlist}");
        api.Dcs.SetConfig("""{"password": "hunter2"}""");

        var correct = await api.SendBodyAsync(method, path, "{}", Correct);
        var wrong = await api.SendBodyAsync(method, path, "{}", Wrong);

        Assert.Equal((wrong.Code, wrong.Body), (correct.Code, correct.Body));
    }

    [Fact]
    public void AdmitsOneFailureASecond_ForAWholeIPv6Subnet()
    {
        var clock = FakeClocks.AtBoot();
        var limiter = new LoginLimiter(clock);

        Assert.Equal(10, CountAdmitted());
        clock.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(2, CountAdmitted());

        int CountAdmitted() =>
            Enumerable.Range(1, 99).Count(host => limiter.TryAdmit(IPAddress.Parse($"fd00::{host}"), isCorrect: false));
    }
}
