using Microsoft.Extensions.Logging;

namespace HaAgent.Model.Values;

/// <summary>
/// Lowers the level of a log message to DEBUG if the message repeats the last one about the same subject. Not
/// thread-safe.
/// </summary>
/// <param name="interval">After this time, an unchanged message is logged at its normal level again.</param>
internal sealed class RepeatFilter(TimeProvider clock, LogLevel normalLevel, TimeSpan interval)
{
    private readonly Dictionary<string, (string Text, Instant At)> _logged = new(StringComparer.Ordinal);

    /// <summary>Records a message and returns the level at which to log it.</summary>
    public LogLevel GetLevel(string subject, string text)
    {
        var now = Instant.Now(clock);
        if (_logged.TryGetValue(subject, out var last) && last.Text == text && now < last.At + interval)
        {
            return LogLevel.Debug;
        }

        _logged[subject] = (text, now);
        return normalLevel;
    }
}
