using System.Runtime.CompilerServices;
using HaAgent.Runtime;

namespace HaAgent.Tests.Given;

/// <summary>The tests get as many threads as the agent has. Otherwise those that block keep the others from their sockets for seconds.</summary>
internal static class EnoughThreads
{
    [ModuleInitializer]
    public static void Provide() => ThreadPoolFloor.Raise();
}
