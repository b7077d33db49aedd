using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.AgentProcess;

/// <summary>The signals with which an operator controls a running agent. Create it before any slow step.</summary>
internal sealed class OperatorSignals : IDisposable
{
    public SignalRelay Reload { get; } = new(Libc.SIGHUP);

    public SignalRelay RestartInPlace { get; } = new(Libc.SIGUSR2);

    public void Dispose()
    {
        Reload.Dispose();
        RestartInPlace.Dispose();
    }
}
