using HaAgent.Hosting.Systemd;

namespace HaAgent.Hosting.Startup;

/// <summary>The services that a startup check uses while it waits: the systemd status, the clock and the log.</summary>
internal sealed record StartupContext(ServiceStatus Service, TimeProvider Clock, ILogger Logger);
