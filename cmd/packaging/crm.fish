# Completion of crm for fish: crm itself knows what may come next.
function __crm_complete
    set -l line (commandline -cp)
    COMP_LINE=$line COMP_POINT=(string length -- "$line") crm --compgen 2>/dev/null
end
complete -c crm -f -a '(__crm_complete)'
