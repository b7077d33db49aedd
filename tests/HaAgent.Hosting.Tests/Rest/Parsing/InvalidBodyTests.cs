using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Rest.Parsing;

public class InvalidBodyTests
{
    /// <summary>The body is sent as Latin-1, so U+00FF becomes a byte that is invalid in UTF-8.</summary>
    [Theory]
    [InlineData("/switchover", "{\"leader\":\"\u00ff\"}", "not valid UTF-8")]
    [InlineData("/restart", "{\"\u00ff\":1}", "not valid UTF-8")]
    [InlineData("/failover", """{"candidate":"\ud800"}""", "candidate holds an unpaired surrogate")]
    [InlineData("/reinitialize", """{"force":"\ud800"}""", "force holds an unpaired surrogate")]
    [InlineData("/failover", """{"candidate":"a\nb"}""", "candidate must be printable text")]
    [InlineData("/switchover", """{"leader":"n1","scheduled_at":["2099"]}""", "scheduled_at must be printable text")]
    [InlineData("/switchover", """{"leader":"n1","scheduled_at":"9999-12-31T23:59:59+00:00"}""", "1970 to 2199")]
    [InlineData("/switchover", """{"leader":"n1","scheduled_at":"0001-01-01T00:00+14:00"}""", "1970 to 2199")]
    [InlineData("/restart", """{"schedule":"9999-12-31T23:59:59-14:00"}""", "1970 to 2199")]
    [InlineData("/restart", """{"schedule":"31 Dec 9999 23:59:59 GMT"}""", "1970 to 2199")]
    [InlineData("/restart", """{"timeout":2147483647}""", "at most 604800 seconds")]
    public async Task Returns400WithTheReason(string path, string body, string reason)
    {
        using var log = new CapturedLog();
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock), logs: log);

        var response = await api.SendRawAsync($"POST {path} HTTP/1.0\r\nContent-Length: {body.Length}\r\n\r\n{body}");

        Assert.Equal(400, response.Code);
        Assert.Contains(reason, response.Body);
        Assert.Empty(api.RequestQueue.GetPending());
        Assert.Empty(log.GetLines(LogLevel.Error));
    }
}
