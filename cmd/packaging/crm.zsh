#compdef crm
# Completion of crm for zsh: crm itself knows what may come next.
local -a list
list=("${(@f)$(COMP_LINE="$BUFFER" COMP_POINT="$CURSOR" crm --compgen 2>/dev/null)}")
compadd -Q -- ${list:#*=}
compadd -Q -S '' -- ${(M)list:#*=}
