using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Logging;

public class LogInjectionTests
{
    [Fact]
    public void EscapesControlCharacters_AndIndentsFurtherLines()
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(new());

        log.CreateLogger("HaAgent.Core").LogInformation("{Text}", "a\u001b[2J\r\nERROR: forged");

        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        Assert.EndsWith("a\\u001b[2J\\u000d\n    ERROR: forged", string.Join('\n', sink.Lines));
    }
}
