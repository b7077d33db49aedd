using System.Runtime.CompilerServices;
using HaAgent.Platform;

namespace HaAgent.Tests.Support;

/// <summary>
/// Gives the tests the same minimum thread pool size as the agent. Otherwise tests that block would delay the socket
/// I/O of other tests for seconds.
/// </summary>
internal static class ThreadPoolInitializer
{
    [ModuleInitializer]
    public static void Initialize() => ThreadPoolMinimum.Raise();
}
