using System.Text;

namespace HaAgent.Hosting.Guarding;

/// <summary>
/// Writes the watchdog commands to a named pipe instead of a device, for <c>watchdog.driver: testing</c>.
/// </summary>
internal class WatchdogPipe(string path) : WatchdogDevice(path)
{
    protected override int? WriteTimeout(int seconds)
    {
        Write(Encoding.ASCII.GetBytes(FormattableString.Invariant($"Ctimeout={seconds}\n")));
        return seconds;
    }
}
