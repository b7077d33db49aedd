using System.Collections.Immutable;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Transport;

/// <summary>The distinct warnings about the DCS, which diagnoses show. Each is logged when it is added.</summary>
internal sealed partial class DcsNotices(ILogger log)
{
    private ImmutableList<string> _all = [];

    public IReadOnlyList<string> All => _all;

    public void Add(string notice)
    {
        if (ImmutableInterlocked.Update(ref _all, all => all.Contains(notice) ? all : all.Add(notice)))
        {
            LogNotice(log, notice);
        }
    }

    [LoggerMessage(EventId = 3122, Level = LogLevel.Warning, Message = "{Notice}")]
    private static partial void LogNotice(ILogger log, string notice);
}
