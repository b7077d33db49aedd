using System.Collections;
using System.Globalization;

/// <summary>Runs inside an agent before its <c>Main</c> method, and impairs the agent on request.</summary>
/// <remarks>
/// <c>DOTNET_STARTUP_HOOKS</c> names this assembly. The runtime requires this class name, without a namespace.
/// <para>
/// <c>HAAGENT_TEST_POOL</c> is the path of a named pipe. If a test writes a number to it, that many work items each
/// block a pool thread until the test closes the pipe. If it writes <c>all</c>, the pool grows to its limit and all
/// of its threads are blocked. The current number of blocked threads is written to a file whose path is that of the
/// pipe plus <c>.running</c>.
/// </para>
/// <para>If <c>HAAGENT_TEST_NO_FEATURES</c> is set, the list of features is emptied.</para>
/// </remarks>
internal static class StartupHook
{
    private const int MoreThanPoolLimit = 1500;

    private static readonly Lock ReportLock = new();
    private static readonly ManualResetEvent Released = new(initialState: false);
    private static string _reportFile = "";
    private static int _running;

    public static void Initialize()
    {
        if (Environment.GetEnvironmentVariable("HAAGENT_TEST_NO_FEATURES") is not null)
        {
            var features = Type.GetType("HaAgent.Registration.AgentFeatures, haagent", throwOnError: true)!;
            ((IList)features.GetProperty("All")!.GetValue(null)!).Clear();
        }

        if (Environment.GetEnvironmentVariable("HAAGENT_TEST_POOL") is { Length: > 0 } pipe)
        {
            _reportFile = pipe + ".running";
            new Thread(() => Listen(pipe)) { IsBackground = true, Name = "startup hook" }.Start();
        }
    }

    private static void Listen(string pipe)
    {
        using var reader = new StreamReader(new FileStream(pipe, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        var command = reader.ReadLine()!; // the test always writes one line
        var count = command == "all" ? MoreThanPoolLimit : int.Parse(command, CultureInfo.InvariantCulture);
        for (var i = 0; i < count; i++)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static _ => BlockThread(), state: null);
        }

        reader.ReadToEnd();
        Released.Set();
    }

    private static void BlockThread()
    {
        Report(+1);
        Released.WaitOne(); // waiting on a task instead would make the pool add threads
        Report(-1);
    }

    private static void Report(int change)
    {
        lock (ReportLock)
        {
            _running += change;
            File.WriteAllText(_reportFile, _running.ToString(CultureInfo.InvariantCulture));
        }
    }
}
