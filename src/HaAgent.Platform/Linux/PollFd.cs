using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

/// <summary><c>struct pollfd</c>; see poll(2).</summary>
[StructLayout(LayoutKind.Sequential)]
public struct PollFd
{
    public int Descriptor;
    public short Events;
    public short ReturnedEvents;
}
