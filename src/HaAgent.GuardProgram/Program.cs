using HaAgent.Guard;

// The lease guard is the process that terminates PostgreSQL if the agent does not renew its leader lease in time. The
// guard locks all of its memory into RAM, so it has a small executable of its own. The main executable can also run the
// guard (with the command "haagent guard"), but needs three times as much memory.
if (args is ["guard", var recordPath])
{
    return GuardCommand.Run(recordPath);
}

Console.Error.WriteLine("haagent-guard: this is the lease guard; haagent starts it automatically");
return 2;
