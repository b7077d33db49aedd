using System.Text;

namespace HaAgent.Guard;

/// <summary>
/// The entry point of the lease guard process, <c>haagent guard FILE</c>. Only the agent starts this process.
/// </summary>
public static class GuardCommand
{
    /// <summary>Runs the guard until it is no longer needed.</summary>
    /// <param name="wordFile">The path of the deadline record to watch.</param>
    /// <returns>The exit code: 0 if there is nothing left to guard, 1 if the guard could not start.</returns>
    public static int Run(string wordFile)
    {
        GuardSetup.Detach();
        var journal = new GuardJournal();
        try
        {
            using var word = DeadlineWord.Watch(wordFile);
            using var server = new ServerProcesses([word.DataDirectory().ToArray()], () =>
                word.State == WordState.Fired
            );
            using var timer = new BoottimeTimer();
            using var knocks = new KnockListener(wordFile);
            var loop = new GuardLoop(word, server, timer, knocks, journal);
            loop.Rehearse();
            foreach (var notice in GuardSetup.TakePrivileges())
            {
                journal.Notice(notice);
            }

            word.WatchedBy(Environment.ProcessId);
            journal.Watching(Environment.ProcessId, word.DataDirectory());
            loop.Run();
            return 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            journal.Notice(e.Message);
            journal.SayWhatIsLeft(GuardJournal.WriteTimeoutMs);
            return 1;
        }
    }
}
