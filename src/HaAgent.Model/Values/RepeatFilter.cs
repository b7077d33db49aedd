using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;

namespace HaAgent.Model.Values;

/// <summary>Recognizes a log message that repeats the last one about the same subject. Thread-safe.</summary>
/// <param name="interval">After this time, an unchanged message counts as new again; never if null.</param>
/// <param name="clock">Measures the interval, unless the caller passes the time with each message.</param>
public sealed class RepeatFilter(TimeSpan? interval = null, TimeProvider? clock = null)
{
    private readonly Dictionary<string, (string Text, Instant At)> _logged = new(StringComparer.Ordinal);

    /// <summary>Records a message, and returns whether to log it.</summary>
    /// <param name="text">Null or empty if the problem has ended, so that its next occurrence is new.</param>
    public bool IsNew(string subject, [NotNullWhen(true)] string? text, Instant? at = null)
    {
        if (string.IsNullOrEmpty(text))
        {
            Forget(subject);
            return false;
        }

        var now = at ?? (clock is null ? Instant.Zero : Instant.Now(clock));
        lock (_logged)
        {
            var isRepeated = _logged.TryGetValue(subject, out var last) && last.Text == text;
            var isReminderDue = interval is { } limit && now - last.At >= limit;
            if (isRepeated && !isReminderDue)
            {
                return false;
            }

            _logged[subject] = (text, now);
            return true;
        }
    }

    /// <summary>Like <see cref="IsNew(string, string, Instant?)"/>, for a filter that has only one subject.</summary>
    public bool IsNew([NotNullWhen(true)] string? text) => IsNew(subject: "", text);

    /// <summary>Treats the text as a subject of its own, so that other messages do not make it new again.</summary>
    public bool IsFirst(string text) => IsNew(text, "logged");

    /// <summary>Records a message, and returns <paramref name="level"/> if it is new, otherwise DEBUG.</summary>
    public LogLevel GetLevel(LogLevel level, string subject, string text) =>
        IsNew(subject, $"logged {text}") ? level : LogLevel.Debug;

    /// <summary>Makes the next message about the subject new. Returns whether there was a previous one.</summary>
    public bool Forget(string subject = "")
    {
        lock (_logged)
        {
            return _logged.Remove(subject);
        }
    }

    /// <summary>Makes the next message about each subject new.</summary>
    public void Clear()
    {
        lock (_logged)
        {
            _logged.Clear();
        }
    }
}
